# Run by cpack on the files of all packages, before it packs them.
set(top "${CPACK_TEMPORARY_DIRECTORY}")  # with a folder for each package

# Static libraries keep their symbols and lose what is for debuggers, three quarters of them.
file(GLOB_RECURSE libraries "${top}/*.a")
if(libraries)
  execute_process(COMMAND strip --strip-debug --enable-deterministic-archives ${libraries}
                  COMMAND_ERROR_IS_FATAL ANY)
endif()
file(GLOB private "${top}/python/usr/lib/python3/dist-packages/virtuallog/libvlog.so.0")
if(private)
  execute_process(COMMAND strip --strip-unneeded ${private} COMMAND_ERROR_IS_FATAL ANY)
endif()
file(GLOB_RECURSE pages "${top}/vlog/usr/share/man/*")
if(pages)
  execute_process(COMMAND gzip --best --no-name ${pages} COMMAND_ERROR_IS_FATAL ANY)
endif()
# Whatever the umask of who built it.
execute_process(COMMAND chmod -R u=rwX,go=rX "${top}" COMMAND_ERROR_IS_FATAL ANY)
