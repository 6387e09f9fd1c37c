#include <metastore/file/file_metastore.h>  // BAD
#include "loglets/local/local_loglet.h"     // BAD
#include "storage/journal.h"                // BAD
