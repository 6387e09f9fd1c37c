// What the real disk and network make of odd answers of the operating system. This program gives
// some of these answers itself, in place of the C library.
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>
#include <cerrno>
#include <cstdarg>
#include <filesystem>

#include "async/task_group.h"
#include "env/real/posix_files.h"
#include "env/real/real_env.h"
#include "env/real/temp_directory.h"

namespace {

bool early_end = false;        // preadv2 says "end of file" for what is not cached
int readdir_fails_after = -1;  // entries; -1: never
bool on_btrfs = false;
int flags_set = 0;

}  // namespace

extern "C" {

ssize_t preadv2(int fd, const iovec* parts, int count, off_t offset, int flags) {
  if (early_end && flags != 0) return 0;
  return ::preadv(fd, parts, count, offset);
}

dirent* readdir(DIR* folder) {
  static auto* real = reinterpret_cast<dirent* (*)(DIR*)>(::dlsym(RTLD_NEXT, "readdir"));
  if (readdir_fails_after == 0) {
    errno = EIO;
    return nullptr;
  }
  if (readdir_fails_after > 0) --readdir_fails_after;
  return real(folder);
}

int fstatfs(int fd, struct statfs* system) noexcept {
  long result = ::syscall(SYS_fstatfs, fd, system);
  if (on_btrfs) system->f_type = BTRFS_SUPER_MAGIC;
  return static_cast<int>(result);
}

int ioctl(int fd, unsigned long request, ...) noexcept {
  va_list arguments;
  va_start(arguments, request);
  void* argument = va_arg(arguments, void*);
  va_end(arguments);
  bool flags = request == FS_IOC_GETFLAGS || request == FS_IOC_SETFLAGS;
  if (!on_btrfs || !flags) return static_cast<int>(::syscall(SYS_ioctl, fd, request, argument));
  if (request == FS_IOC_GETFLAGS) *static_cast<int*>(argument) = FS_NOATIME_FL;
  if (request == FS_IOC_SETFLAGS) flags_set = *static_cast<int*>(argument);
  return 0;
}

}  // extern "C"

namespace vlog::env {
namespace {

template <typename T>
Task<void> Keep(Task<T> task, std::optional<T>* result) {
  T value = co_await std::move(task);
  result->emplace(std::move(value));
}

// One process' real Env on a folder of its own.
struct World {
  template <typename T>
  T Run(Task<T> task) {
    std::optional<T> result;
    async::SpawnRoot(loop.get_executor(), Keep(std::move(task), &result));
    loop.restart();
    loop.run();
    REQUIRE(result.has_value());
    return *std::move(result);
  }
  std::shared_ptr<File> Create(const std::string& name, std::string contents) {
    auto file = Run(env->disk().Open(name, OpenMode::kCreate));
    REQUIRE(file.ok());
    BytesList data(1, Bytes(std::move(contents)));
    REQUIRE(Run((*file)->Write(0, std::move(data), Durability::kSynced)).ok());
    return *file;
  }

  TempDirectory folder;
  boost::asio::io_context loop;
  std::unique_ptr<Env> env = NewRealEnv(loop.get_executor(), folder.path());
};

TEST_CASE("Real system: corruption that the file system reports is data loss") {
  for (int error : {EIO, EUCLEAN, EBADMSG}) CHECK(absl::IsDataLoss(ErrnoStatus(error, "read")));
}

TEST_CASE("Real disk: an early end of a read that does not wait is not the end of the file") {
  World world;
  std::string contents(10'000, 'r');
  auto file = world.Create("f", contents);
  early_end = true;
  auto read = world.Run(file->Read(100, contents.size()));
  early_end = false;
  REQUIRE(read.ok());
  CHECK(read->view() == contents.substr(100));
}

TEST_CASE("Real disk: a folder that cannot be listed to its end is not listed") {
  World world;
  for (const char* name : {"a", "b", "c"}) world.Create(name, "x");
  CHECK(world.Run(world.env->disk().List("")).value().size() == 3);
  readdir_fails_after = 3;
  auto names = world.Run(world.env->disk().List(""));
  readdir_fails_after = -1;
  CHECK(absl::IsDataLoss(names.status()));
}

TEST_CASE("Real disk: where files are copied on write, those of the disk are not") {
  World world;
  on_btrfs = true;
  world.Create("f", "x");
  on_btrfs = false;
  CHECK(flags_set == (FS_NOATIME_FL | FS_NOCOW_FL));
}

TEST_CASE("Real disk: a file that may not grow any further refuses like a full disk") {
  World world;
  auto file = world.Create("f", std::string(1000, 'x'));
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
  rlimit small{4096, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &small) == 0);
  BytesList data(1, Bytes(std::string(10'000, 'y')));
  Status written = world.Run(file->Write(1000, std::move(data), Durability::kSynced));
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &before) == 0);
  CHECK(absl::IsResourceExhausted(written));
}

TEST_CASE("Real disk: whoever takes all descriptors keeps it from no file") {
  World world;
  REQUIRE(world.Run(world.env->disk().SyncDirectory("")).ok());
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  rlimit small{64, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &small) == 0);
  std::vector<int> taken;
  for (int fd = 0; fd >= 0;) {
    fd = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) taken.push_back(fd);
  }
  auto first = world.Run(world.env->disk().Open("a", OpenMode::kCreate));
  auto second = world.Run(world.env->disk().Open("b", OpenMode::kCreate));
  Status synced = world.Run(world.env->disk().SyncDirectory(""));
  for (int fd : taken) ::close(fd);
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(first.ok());
  CHECK(second.ok());
  CHECK(synced.ok());
}

// A child of this process that lives until it is told to end.
class Child {
 public:
  explicit Child(const std::function<void()>& first) {
    int ends[2];
    REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
    int ready[2];
    REQUIRE(::pipe2(ready, O_CLOEXEC) == 0);
    pid_ = ::fork();
    if (pid_ == 0) {
      ::close(ends[1]);
      first();
      char byte = 0;
      bool told = ::write(ready[1], "!", 1) == 1 && ::read(ends[0], &byte, 1) == 0;
      ::_exit(told ? 0 : 1);
    }
    ::close(ends[0]);
    ::close(ready[1]);
    end_ = ends[1];
    char byte = 0;
    REQUIRE(::read(ready[0], &byte, 1) == 1);
    ::close(ready[0]);
  }
  ~Child() {
    ::close(end_);
    ::waitpid(pid_, nullptr, 0);
  }

 private:
  pid_t pid_;
  int end_;
};

TEST_CASE("Real disk: a forked child neither keeps the lock nor gives it up") {
  TempDirectory folder;
  std::string name = folder.path() + "/LOCK";
  auto lock = LockFile(folder.path(), name);
  REQUIRE(lock.ok());
  Child lets_go([&lock] { lock->reset(); });
  CHECK(absl::IsAlreadyExists(LockFile(folder.path(), name).status()));
  Child holds_on([] {});
  lock->reset();
  CHECK(LockFile(folder.path(), name).ok());
}

Task<bool> Meet(Env& env) {
  Address any{"127.0.0.1", 0};
  auto listener = co_await env.network().Listen(std::move(any));
  if (!listener.ok()) co_return false;
  Address at = (*listener)->address();
  auto client = co_await env.network().Connect(std::move(at), Instant::Max());
  auto server = co_await (*listener)->Accept();
  bool all_closed = client.ok() && server.ok();
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    int fd = std::stoi(entry.path().filename());
    int flags = ::fcntl(fd, F_GETFD);
    bool inherited = fd > 2 && flags >= 0 && (flags & FD_CLOEXEC) == 0;
    std::error_code gone;
    std::string what = std::filesystem::read_symlink(entry.path(), gone).string();
    if (inherited && what.find("socket:") == 0) all_closed = false;
  }
  co_return all_closed;
}

TEST_CASE("Real network: no program that is started inherits a socket") {
  World world;
  CHECK(world.Run(Meet(*world.env)));
}

}  // namespace
}  // namespace vlog::env
