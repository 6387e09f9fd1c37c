vlog_library(base
  SOURCES batch.cc bytes.cc check.cc coding.cc crc32c.cc crc64.cc histogram.cc ids.cc json_text.cc
          near_words.cc status.cc units.cc user_text.cc
  DEPS absl::cord absl::status absl::statusor absl::strings absl::str_format absl::any_invocable
       absl::time ISAL::isal)
