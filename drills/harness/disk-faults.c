/*
 * A preloaded library that delays or fails the file operations of mysqld and of sync proxies.
 * The file DISK_FAULTS_FILE holds a `struct rules`, which disk-faults.ts changes while the process
 * runs. Every call continues in the next library, so this one must be first in LD_PRELOAD.
 */
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

enum operation {
  READ = 1, WRITE = 2, SYNC = 4, OPEN = 8, UNLINK = 16, RENAME = 32, TRUNCATE = 64, CREATE = 128
};
enum program { MYSQLD = 1, SYNC_PROXY = 2 };
constexpr int MAX_RULES = 32;
constexpr int POLL_MS = 20;

struct rule {
  /* A mask, which is 0 while the rule is unused. */
  _Atomic int32_t operations;
  _Atomic int32_t matches;
  int32_t programs, delay_ms, error;
  /* An extended glob for absolute paths. */
  char pattern[492];
};

static struct rules {
  /* The union of the rules' operations. Other operations cost only a test of this mask. */
  _Atomic int32_t operations;
  struct rule all[MAX_RULES];
} none, *rules = &none;

static enum program program;

[[gnu::constructor]] static void begin()
{
  if (strcmp(program_invocation_short_name, "mysqld") == 0) program = MYSQLD;
  else if (getenv("SYNC_PROXY_STATE_FILE") != nullptr) program = SYNC_PROXY;
  const char *path = getenv("DISK_FAULTS_FILE");
  int file = program == 0 || path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return;
  void *mapped = mmap(nullptr, sizeof none, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped != MAP_FAILED) rules = mapped;
  close(file);
}

static struct rule *find_rule(enum operation operation, const char *path)
{
  for (struct rule *rule = rules->all; rule < rules->all + MAX_RULES; rule++) {
    if (!(rule->operations & operation) || !(rule->programs & program)) continue;
    if (fnmatch(rule->pattern, path, FNM_EXTMATCH) == 0) return rule;
  }
  return nullptr;
}

/* Waits as the rules say, even if they change meanwhile. Returns the errno to fail with, or 0. */
static int apply(enum operation operation, const char *path)
{
  struct rule *rule = find_rule(operation, path);
  if (rule != nullptr) rule->matches++;
  for (int64_t waited_ms = 0; rule != nullptr; rule = find_rule(operation, path)) {
    int64_t left_ms = rule->delay_ms - waited_ms;
    if (left_ms <= 0) return rule->error;
    int64_t step_ms = left_ms < POLL_MS ? left_ms : POLL_MS;
    usleep(step_ms * 1000);
    waited_ms += step_ms;
  }
  return 0;
}

static int on_file(enum operation operation, int file)
{
  if (!(rules->operations & operation)) return 0;
  char link[32], path[PATH_MAX];
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  ssize_t length = readlink(link, path, sizeof path - 1);
  if (length < 0) return 0;
  path[length] = '\0';
  return apply(operation, path);
}

static int on_path(enum operation operation, const char *name)
{
  if (!(rules->operations & operation)) return 0;
  if (name[0] == '/') return apply(operation, name);
  char directory[PATH_MAX], path[2 * PATH_MAX];
  if (getcwd(directory, sizeof directory) == nullptr) return 0;
  snprintf(path, sizeof path, "%s/%s", directory, strncmp(name, "./", 2) == 0 ? name + 2 : name);
  return apply(operation, path);
}

/* A temporary file counts as being in the working directory, as it is on a pod's volume. */
static int on_temporary()
{
  return on_path(CREATE, "tmp");
}

static int on_open(const char *path, int flags)
{
  int error = on_path(OPEN, path);
  if (error != 0 || !(rules->operations & CREATE)) return error;
  if ((flags & O_TMPFILE) == O_TMPFILE) return on_temporary();
  return (flags & O_CREAT) && access(path, F_OK) != 0 ? on_path(CREATE, path) : 0;
}

/* A function's body: fails if `fault` is an errno, and otherwise calls the next definition. */
#define FORWARD(name, fault, ...)                     \
  static typeof(name) *next;                          \
  if (!next) next = dlsym(RTLD_NEXT, #name);          \
  int error = fault;                                  \
  if (error == 0) return next(__VA_ARGS__);           \
  errno = error;                                      \
  return -1

ssize_t read(int file, void *data, size_t size)
{
  FORWARD(read, on_file(READ, file), file, data, size);
}

ssize_t pread64(int file, void *data, size_t size, off64_t at)
{
  FORWARD(pread64, on_file(READ, file), file, data, size, at);
}

ssize_t write(int file, const void *data, size_t size)
{
  FORWARD(write, on_file(WRITE, file), file, data, size);
}

ssize_t pwrite64(int file, const void *data, size_t size, off64_t at)
{
  FORWARD(pwrite64, on_file(WRITE, file), file, data, size, at);
}

ssize_t pwritev64(int file, const struct iovec *parts, int count, off64_t at)
{
  FORWARD(pwritev64, on_file(WRITE, file), file, parts, count, at);
}

int fsync(int file)
{
  FORWARD(fsync, on_file(SYNC, file), file);
}

int fdatasync(int file)
{
  FORWARD(fdatasync, on_file(SYNC, file), file);
}

int open64(const char *path, int flags, ...)
{
  va_list rest;
  va_start(rest);
  mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  FORWARD(open64, on_open(path, flags), path, flags, mode);
}

int mkstemp64(char *template)
{
  FORWARD(mkstemp64, on_temporary(), template);
}

int unlink(const char *path)
{
  FORWARD(unlink, on_path(UNLINK, path), path);
}

int rename(const char *from, const char *to)
{
  FORWARD(rename, on_path(RENAME, from), from, to);
}

int ftruncate64(int file, off64_t size)
{
  FORWARD(ftruncate64, on_file(TRUNCATE, file), file, size);
}
