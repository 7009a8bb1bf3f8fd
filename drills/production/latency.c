/*
 * A preloaded library that adds latency to syncs, and to mysqld's page reads and outgoing connections.
 * The file LATENCY_FILE holds three 32-bit integers in the machine's byte order: the microseconds to
 * add to a sync, to a round trip, and to a page read. They may change while the process runs.
 */
#undef _FORTIFY_SOURCE
#define _DEFAULT_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

extern char *program_invocation_short_name;

struct latency {
  int32_t sync_us, round_trip_us, read_us;
};

static const struct latency none;
static volatile const struct latency *latency = &none;
static bool is_mysqld;

[[gnu::constructor]] static void begin()
{
  is_mysqld = strcmp(program_invocation_short_name, "mysqld") == 0;
  const char *path = getenv("LATENCY_FILE");
  int file = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void *page = mmap(nullptr, sizeof none, PROT_READ, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) latency = page;
  close(file);
}

static void delay(int64_t us)
{
  struct timespec left = {us / 1'000'000, us % 1'000'000 * 1000};
  while (us > 0 && clock_nanosleep(CLOCK_MONOTONIC, 0, &left, &left) == EINTR) continue;
}

int fsync(int file)
{
  delay(latency->sync_us);
  return syscall(SYS_fsync, file);
}

int fdatasync(int file)
{
  delay(latency->sync_us);
  return syscall(SYS_fdatasync, file);
}

/* Like a cloud disk, a member serves three reads at once: 3,000 a second if each takes 1 ms. */
constexpr int PAGE_BYTES = 16384;
constexpr int PARALLEL_READS = 3;

ssize_t pread64(int file, void *buffer, size_t length, int64_t offset)
{
  static _Atomic int64_t free_at_us;
  int32_t read_us = latency->read_us;
  if (is_mysqld && length == PAGE_BYTES && read_us > 0) {
    struct timespec time;
    syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &time);
    int64_t now_us = time.tv_sec * 1'000'000 + time.tv_nsec / 1000, seen_us = free_at_us, start_us;
    do start_us = seen_us > now_us ? seen_us : now_us;
    while (!atomic_compare_exchange_weak(&free_at_us, &seen_us, start_us + read_us / PARALLEL_READS));
    delay(start_us + read_us - now_us);
  }
  return syscall(SYS_pread64, file, buffer, length, offset);
}

ssize_t pread(int file, void *buffer, size_t length, off_t offset)
{
  return pread64(file, buffer, length, offset);
}

/*
 * mysqld connects only to other members, directly or through its sync proxy. The kernel records
 * when data arrives on those sockets.
 */
int connect(int socket, const struct sockaddr *address, socklen_t length)
{
  const int on = 1;
  if (is_mysqld) setsockopt(socket, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on);
  return syscall(SYS_connect, socket, address, length);
}

/* Count the delay from the data's arrival. A fixed delay per call would also limit bandwidth. */
ssize_t recv(int socket, void *buffer, size_t length, int flags)
{
  if (!is_mysqld) return recvfrom(socket, buffer, length, flags, nullptr, nullptr);
  alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timespec))];
  struct iovec data = {buffer, length};
  struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
  ssize_t received = recvmsg(socket, &message, flags);
  struct cmsghdr *header = received > 0 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (header == nullptr || header->cmsg_type != SCM_TIMESTAMPNS) return received;

  struct timespec arrival, now;
  memcpy(&arrival, CMSG_DATA(header), sizeof arrival);
  /* Use the system call, because the clock drills override the C library's clock_gettime. */
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &now);
  int64_t age_us = (now.tv_sec - arrival.tv_sec) * 1'000'000 + (now.tv_nsec - arrival.tv_nsec) / 1000;
  delay(latency->round_trip_us - (age_us > 0 ? age_us : 0));
  return received;
}
