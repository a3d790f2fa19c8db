#!/usr/bin/env bash
# Set up CPython for 64-bit ARM under QEMU, with dsim's dependencies. From the project's root: arm.sh FOLDER
# Then: FOLDER/python -m sim compare quickstart --workers 1
# Needs uv, micromamba, and Debian's qemu-user-static, libc6-arm64-cross and libstdc++6-arm64-cross.
set -euo pipefail
for program in uv micromamba qemu-aarch64-static; do
  command -v "$program" >/dev/null || { echo "$program is not installed; see Platforms in internals/tests.md" >&2; exit 1; }
done
mkdir -p "$1" && folder=$(realpath "$1")

rm -rf "$folder/py"
micromamba create --quiet --yes --prefix "$folder/py" --platform linux-aarch64 --override-channels \
  --channel conda-forge python=3.15
uv pip install --quiet --python-platform aarch64-manylinux_2_34 --python-version 3.15 --only-binary :all: \
  --target "$folder/py/lib/python3.15/site-packages" --constraint requirements-dev.lock \
  --requirement pyproject.toml pytest pytest-xdist hypothesis

# OpenBLAS's settings for the host's CPU mean nothing on ARM.
cat > "$folder/python" <<END
#!/usr/bin/env bash
export DSIM_CACHE_DIR="$folder/cache"
unset OPENBLAS_CORETYPE OPENBLAS_L2_SIZE
exec qemu-aarch64-static -cpu cortex-a72 -L /usr/aarch64-linux-gnu "$folder/py/bin/python3.15" "\$@"
END
chmod +x "$folder/python"
