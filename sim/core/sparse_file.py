"""Zeroed memory that does not count against the commit limit of Windows, because a sparse temporary file backs it.

Windows commits all of an anonymous mapping at once, which would take 4 GB of RAM or paging file for each worker. It
commits nothing for the mapping of a data file (Windows SDK, `CreateFileMappingW`, `SEC_COMMIT`).
"""

import ctypes
import mmap
import os
import sys
import tempfile

FSCTL_SET_SPARSE = 0x900C4
"""`CTL_CODE(FILE_DEVICE_FILE_SYSTEM, 49, METHOD_BUFFERED, FILE_SPECIAL_ACCESS)` in `winioctl.h`."""

if sys.platform == "win32":
    import msvcrt
    from ctypes import wintypes

    def map_sparse_file(size: int) -> mmap.mmap:
        """Return `size` zero bytes. The file is deleted when the mapping is closed, or however the process ends.

        Raises: OSError, for example if the file system of the temporary folder has no sparse files.
        """
        path = os.path.join(tempfile.gettempdir(), f"dsim-tables-{os.urandom(8).hex()}")
        descriptor = os.open(path, os.O_CREAT | os.O_EXCL | os.O_RDWR | os.O_TEMPORARY | os.O_SHORT_LIVED)
        try:
            handle, returned_bytes = wintypes.HANDLE(msvcrt.get_osfhandle(descriptor)), wintypes.DWORD()
            control = ctypes.windll.kernel32.DeviceIoControl
            if not control(handle, FSCTL_SET_SPARSE, None, 0, None, 0, ctypes.byref(returned_bytes), None):
                raise ctypes.WinError()
            # Writing the last byte sets the size. The byte lies beyond the mapping, and nothing before it is stored.
            os.lseek(descriptor, size, os.SEEK_SET)
            os.write(descriptor, b"\0")
            return mmap.mmap(descriptor, size)
        finally:
            os.close(descriptor)  # the mapping has its own handle
