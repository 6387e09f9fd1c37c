// Refuses to link a source whose Boost.Asio settings differ from those of the library.
//
// Asio is header-only, so the linker keeps one copy of each of its functions for the whole program.
// If a setting changes Asio's classes, that mixes two layouts, and the program hangs or crashes.
// Every source therefore refers to one symbol for each such setting and its value, and the library
// defines only the symbols for its own values. The linker's error names the setting and the remedy.
#ifndef VLOG_ASYNC_ASIO_SETTINGS_H_
#define VLOG_ASYNC_ASIO_SETTINGS_H_

#include <boost/asio/detail/config.hpp>

namespace vlog {

template <typename Setting, int kValue>
struct AsioSettingDiffers {
  using Name = Setting;
  static constexpr int kIs = kValue;
  static bool BuildVirtualLogWithTheSameSettingOrUseLibvlogSo();
};

// Named after Asio's macros.
namespace asio_setting {

struct boost_asio_disable_epoll;
#ifdef BOOST_ASIO_HAS_EPOLL
using Reactor = AsioSettingDiffers<boost_asio_disable_epoll, 0>;
#elif defined(BOOST_ASIO_HAS_IO_URING)
using Reactor = AsioSettingDiffers<boost_asio_disable_epoll, 2>;
#else
using Reactor = AsioSettingDiffers<boost_asio_disable_epoll, 1>;
#endif

struct boost_asio_disable_eventfd;
#ifdef BOOST_ASIO_DISABLE_EVENTFD
using Interrupter = AsioSettingDiffers<boost_asio_disable_eventfd, 1>;
#else
using Interrupter = AsioSettingDiffers<boost_asio_disable_eventfd, 0>;
#endif

struct boost_asio_disable_threads;
#ifdef BOOST_ASIO_HAS_THREADS
using Threads = AsioSettingDiffers<boost_asio_disable_threads, 0>;
#else
using Threads = AsioSettingDiffers<boost_asio_disable_threads, 1>;
#endif

struct boost_asio_disable_thread_keyword_extension;
#ifdef BOOST_ASIO_DISABLE_THREAD_KEYWORD_EXTENSION
using ThreadStorage = AsioSettingDiffers<boost_asio_disable_thread_keyword_extension, 1>;
#else
using ThreadStorage = AsioSettingDiffers<boost_asio_disable_thread_keyword_extension, 0>;
#endif

struct boost_asio_enable_handler_tracking;
#ifdef BOOST_ASIO_CUSTOM_HANDLER_TRACKING
using Tracking = AsioSettingDiffers<boost_asio_enable_handler_tracking, 2>;
#elif defined(BOOST_ASIO_ENABLE_HANDLER_TRACKING)
using Tracking = AsioSettingDiffers<boost_asio_enable_handler_tracking, 1>;
#else
using Tracking = AsioSettingDiffers<boost_asio_enable_handler_tracking, 0>;
#endif

struct boost_asio_enable_buffer_debugging;
#if defined(BOOST_ASIO_ENABLE_BUFFER_DEBUGGING) || \
    (defined(_GLIBCXX_DEBUG) && !defined(BOOST_ASIO_DISABLE_BUFFER_DEBUGGING))
using Buffers = AsioSettingDiffers<boost_asio_enable_buffer_debugging, 1>;
#else
using Buffers = AsioSettingDiffers<boost_asio_enable_buffer_debugging, 0>;
#endif

struct boost_asio_use_ts_executor_as_default;
#ifdef BOOST_ASIO_USE_TS_EXECUTOR_AS_DEFAULT
using Executors = AsioSettingDiffers<boost_asio_use_ts_executor_as_default, 1>;
#else
using Executors = AsioSettingDiffers<boost_asio_use_ts_executor_as_default, 0>;
#endif

struct boost_asio_disable_small_block_recycling;
#ifdef BOOST_ASIO_DISABLE_SMALL_BLOCK_RECYCLING
using Recycling = AsioSettingDiffers<boost_asio_disable_small_block_recycling, 1>;
#else
using Recycling = AsioSettingDiffers<boost_asio_disable_small_block_recycling, 0>;
#endif

// -fno-rtti implies it, and stays allowed, because code that extends RocksDB needs that flag.
struct boost_asio_no_typeid;
#if defined(BOOST_ASIO_NO_TYPEID) && defined(__GXX_RTTI)
using Services = AsioSettingDiffers<boost_asio_no_typeid, 1>;
#else
using Services = AsioSettingDiffers<boost_asio_no_typeid, 0>;
#endif

// Asio's default is 2.
struct boost_asio_recycling_allocator_cache_size;
#ifdef BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE
using Cache = AsioSettingDiffers<boost_asio_recycling_allocator_cache_size,
                                 BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE>;
#else
using Cache = AsioSettingDiffers<boost_asio_recycling_allocator_cache_size, 2>;
#endif

// The linker never discards an initializer, as it may an unused reference.
[[maybe_unused]] static const bool kChecked =
    Reactor::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Interrupter::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Threads::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    ThreadStorage::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Tracking::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Buffers::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Executors::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Recycling::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Services::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo() &&
    Cache::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo();

}  // namespace asio_setting
}  // namespace vlog

#endif  // VLOG_ASYNC_ASIO_SETTINGS_H_
