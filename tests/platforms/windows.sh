#!/usr/bin/env bash
# Set up Windows' CPython under Wine, with dsim's dependencies. From the project's root: windows.sh FOLDER
# Then: FOLDER/python -m sim compare quickstart
# Needs uv, micromamba, npm, and Debian's wine, wine64 and binutils-mingw-w64-x86-64. Tested with Wine 8.0.
set -euo pipefail
for program in uv micromamba npm wine x86_64-w64-mingw32-ld; do
  command -v "$program" >/dev/null || { echo "$program is not installed; see Platforms in internals/tests.md" >&2; exit 1; }
done
mkdir -p "$1" && folder=$(realpath "$1")

# `dsim site` needs Node.js.
rm -rf "$folder/py"
micromamba create --quiet --yes --prefix "$folder/py" --platform win-64 --override-channels --channel conda-forge \
  python=3.14 nodejs=22
uv pip install --quiet --python-platform windows --python-version 3.14 --only-binary :all: \
  --target "$folder/py/Lib/site-packages" --constraint requirements-dev.lock \
  --requirement pyproject.toml --extra dev --extra docs pip

# Wine 8 crashes in WMI. Without this module, `platform` falls back to older calls.
rm "$folder/py/DLLs/_wmi.pyd"

# Wine 8's cmd.exe cannot run npm's own launcher.
printf '@node "%%~dp0node_modules\\npm\\bin\\npm-cli.js" %%*\r\n' > "$folder/npm.cmd"
mv "$folder/npm.cmd" "$folder/py/npm.cmd"

# Node.js cannot open connections under Wine 8, so the host's npm fills the cache from which `dsim site` takes Pyodide.
pyodide=$(sed -n 's/^PYODIDE = "\(.*\)"$/\1/p' sim/ui/site/runtime.py)
npm pack --silent --dry-run --ignore-scripts --cache "$folder/npm-cache" "pyodide@$pyodide"

export WINEPREFIX="$folder/prefix" WINEDEBUG=-all WINEDLLOVERRIDES="mscoree,mshtml="
wineboot --init
true | wine reg add 'HKCU\Software\Wine' /v Version /d win10 /f | cat

# Wine's device manager is running now. It must end, or the first tests would share it.
wineserver --wait

# pydantic-core imports one function that Wine 8 lacks. This library forwards it to its older equivalent.
printf 'LIBRARY bcryptprimitives\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' > "$folder/forward.def"
x86_64-w64-mingw32-as -o "$folder/empty.o" /dev/null
x86_64-w64-mingw32-ld -shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" \
  "$folder/empty.o" "$folder/forward.def"

# NumPy needs Microsoft's own C runtime, which the environment has. Python needs pipes as its standard streams.
# pip must accept dsim on Python 3.14, which the code supports for Pyodide's sake.
# Wine's device manager is switched off, because it slows down every access to a file.
cat > "$folder/python" <<END
#!/usr/bin/env bash
set -o pipefail
export WINEPREFIX="$folder/prefix" WINEDEBUG=-all
export WINEDLLOVERRIDES="mscoree,mshtml=;winedbg.exe,winedevice.exe=d;ucrtbase=n,b"
export WINEPATH="Z:$folder/py;Z:$folder/py/Library/bin" DSIM_CACHE_DIR="Z:$folder/cache" LC_ALL=C.UTF-8
export npm_config_cache="Z:$folder/npm-cache" npm_config_offline=true npm_config_update_notifier=false
export PIP_IGNORE_REQUIRES_PYTHON=1
export npm_config_registry="$(npm config get registry)"
unset DSIM_SERVERS DSIM_NEEDS_SERVERS DSIM_NEEDS_GO
true | wine "$folder/py/python.exe" "\$@" 2>&1 | cat
END
chmod +x "$folder/python"
