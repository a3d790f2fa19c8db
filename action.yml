name: dsim
description: Simulate the scenarios of a pull request before and after its change, and write the job summary.

inputs:
  scenarios:
    description: The scenario files, one path or glob pattern per line, relative to the workspace.
    required: true
  base:
    description: The commit or branch to compare with. By default the base of the pull request.
    required: false
    default: ${{ github.event.pull_request.base.sha }}
  replications:
    description: The number of runs of each version in the comparison. By default that of the scenario.
    required: false
    default: ""
  plugins:
    description: The Python files that the scenarios need, one per line.
    required: false
    default: ""

outputs:
  comment-file:
    description: The path of a file with the Markdown of the job summary, for posting as a comment.
    value: ${{ steps.compare.outputs.comment-file }}

# Inputs reach the shell only as environment variables. `python -P` keeps a folder named sim in the workspace from
# replacing the package.
runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v7
      with:
        python-version: "3.15"
        update-environment: false

    - id: install
      name: Install dsim
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
      run: |
        "$PYTHON" -P -m venv "$RUNNER_TEMP/dsim-venv"
        "$RUNNER_TEMP/dsim-venv/bin/python" -P -m pip install --quiet "$GITHUB_ACTION_PATH"

    # The folder's name is a hash of the CPU and the versions of Python and Numba. Each file's name has its unit's hash.
    - id: kernel
      name: Locate the compiled kernel
      shell: bash
      run: |
        folder=$("$RUNNER_TEMP/dsim-venv/bin/python" -P -c 'from sim.core.compiled import jit; print(jit.cache_folder())')
        echo "folder=$folder" >> "$GITHUB_OUTPUT"
        echo "key=dsim-$(basename "$folder")-" >> "$GITHUB_OUTPUT"

    - id: restore
      uses: actions/cache/restore@v6
      with:
        path: ${{ steps.kernel.outputs.folder }}
        key: ${{ steps.kernel.outputs.key }}
        restore-keys: ${{ steps.kernel.outputs.key }}

    # Parts of the kernel are compiled on demand, and a cache entry cannot change. So the key names the files too.
    - id: compare
      name: Compare the scenarios
      shell: bash
      env:
        DSIM_SCENARIOS: ${{ inputs.scenarios }}
        DSIM_BASE: ${{ inputs.base }}
        DSIM_REPLICATIONS: ${{ inputs.replications }}
        DSIM_PLUGINS: ${{ inputs.plugins }}
        KERNEL_FOLDER: ${{ steps.kernel.outputs.folder }}
        KERNEL_KEY: ${{ steps.kernel.outputs.key }}
        PYTHONUTF8: "1"
      run: |
        comment=$(mktemp "$RUNNER_TEMP/dsim-comment.XXXXXX")
        status=0
        "$RUNNER_TEMP/dsim-venv/bin/python" -P "$GITHUB_ACTION_PATH/tools/pull_request.py" > "$comment" || status=$?
        cat "$comment" >> "$GITHUB_STEP_SUMMARY"
        echo "comment-file=$comment" >> "$GITHUB_OUTPUT"
        echo "status=$status" >> "$GITHUB_OUTPUT"
        if [ -d "$KERNEL_FOLDER" ]; then
          echo "key=$KERNEL_KEY$(find "$KERNEL_FOLDER" -type f | sort | cksum | tr ' ' -)" >> "$GITHUB_OUTPUT"
        fi

    - if: steps.compare.outputs.key != '' && steps.compare.outputs.key != steps.restore.outputs.cache-matched-key
      uses: actions/cache/save@v6
      with:
        path: ${{ steps.kernel.outputs.folder }}
        key: ${{ steps.compare.outputs.key }}

    - id: result
      name: Fail if a claim does not hold or an input is invalid
      shell: bash
      env:
        STATUS: ${{ steps.compare.outputs.status }}
      run: |
        [ "$STATUS" = 0 ] || echo "dsim ended with exit status $STATUS; the job summary says why." >&2
        exit "$STATUS"
