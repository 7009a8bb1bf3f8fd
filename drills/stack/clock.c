/*
 * A preloaded library that shifts the wall clock. Other clocks are unaffected. The offset in
 * seconds is a 64-bit integer in native byte order, in the file `clock-offset` in the process's
 * initial working directory. Without that file, the offset is 0. It is read on every call, so the
 * clock can jump while the process runs.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const int64_t none = 0;
static volatile const int64_t *offset = &none;

typedef int (*wait_fn)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
typedef int (*clock_fn)(clockid_t, struct timespec *);
static wait_fn real_wait;
static clock_fn real_clock;

[[gnu::constructor]] static void begin()
{
  real_clock = (clock_fn)dlsym(RTLD_NEXT, "clock_gettime");
  /* If glibc has two versions of this symbol, plain dlsym returns the one from before 2003. */
  real_wait = (wait_fn)dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
  if (real_wait == nullptr) real_wait = (wait_fn)dlsym(RTLD_NEXT, "pthread_cond_timedwait");
  int file = open("clock-offset", O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void *page = mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) offset = page;
  close(file);
}

int clock_gettime(clockid_t clock, struct timespec *at)
{
  int result = real_clock == nullptr ? (int)syscall(SYS_clock_gettime, clock, at) : real_clock(clock, at);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) at->tv_sec += *offset;
  return result;
}

int gettimeofday(struct timeval *restrict at, void *restrict)
{
  struct timespec now;
  if (clock_gettime(CLOCK_REALTIME, &now) != 0) return -1;
  at->tv_sec = now.tv_sec;
  at->tv_usec = now.tv_nsec / 1000;
  return 0;
}

time_t time(time_t *at)
{
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (at != nullptr) *at = now.tv_sec;
  return now.tv_sec;
}

/*
 * Converts a deadline from the shifted clock back to real time. Deadlines on the monotonic clock
 * stay unchanged. They are recognized by being smaller than any Unix time since 2001.
 */
int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex, const struct timespec *restrict until)
{
  struct timespec real = *until;
  if (real.tv_sec > 1'000'000'000) real.tv_sec -= *offset;
  return real_wait(condition, mutex, &real);
}
