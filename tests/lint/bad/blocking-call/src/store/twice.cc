Op Seal() { return {Late::kRepeatable, "sealing log"}; }
Op SealAgain() { return {Late::kOnce, "sealing log"}; }  // BAD
Op Append() { return {Late::kWrite, "appending to log"}; }
Op AppendInTime() { return {Late::kUnknown, "appending to log"}; }
