import { quote, raw, type ShellScript, sh } from '../../core/shell.ts';
import { killTreeScript } from '../../ssh/kill-tree.ts';
import { jobsDirectory, runsDirectory } from './lock-files.ts';

/**
 * Notes the current shell as a running action, without starting a process. Nothing has to remove the note when the action ends: it
 * has the start time of the process, which tells a reused PID apart.
 * @param graceSeconds how long after its start the next run may end the action
 */
export function registerScript(file: ShellScript, graceSeconds: number): ShellScript {
  return sh`{ read -r fleet_stat < /proc/self/stat && echo ${graceSeconds} "$fleet_stat" > ${file}; } 2>/dev/null`;
}

/**
 * Defines `is_running FILE`, which sets `pid`, and `due` in clock ticks since the boot. Field 22 of /proc/PID/stat is the start time, and
 * a tick is 10 ms.
 */
const isRunning = sh`started_of() { stat=$1; set -- \${stat##*) }; started=\${20}; [ "$1" != Z ]; }
is_running() {
  { read -r grace pid noted < "$1" && read -r current < "/proc/$pid/stat"; } 2>/dev/null || return 1
  started_of "$noted"; noted=$started; due=$((started + grace * 100))
  started_of "$current" && [ "$started" = "$noted" ]
}`;

const allActions = raw(`${runsDirectory}/*.action`);

/** Kills the actions whose grace period is over, with their children. */
export function endOverdueScript(files: ShellScript): ShellScript {
  return sh`( ${isRunning}
read -r current < /proc/self/stat; started_of "$current"; now=$started
set -- ${files}
for file; do
  if is_running "$file" && [ "$due" -le "$now" ]; then ( ${killTreeScript(raw('$pid'))} ); fi
done )`;
}

export function actionsOf(runId: string): ShellScript {
  return raw(`${runsDirectory}/${quote(runId)}.*.action`);
}

/** Sets `"$@"` to the action files of all other runs. */
function selectOthers(runId: string): ShellScript {
  return sh`set --; for file in ${allActions}; do case $file in ${actionsOf(runId)}) ;; *) set -- "$@" "$file" ;; esac; done`;
}

export function endOthersScript(runId: string): ShellScript {
  return sh`${selectOthers(runId)}
${endOverdueScript(raw('"$@"'))}`;
}

const isJobRunning = raw(
  `[ ! -f "\${file%/pid}/code" ] && { read -r pid < "$file" && kill -0 "$pid"; } 2>/dev/null`,
);

/** Prints `job PID` for each running job, and `action PID` for each running action of another run. */
export function listWorkScript(runId: string): ShellScript {
  return sh`${isRunning}
for file in ${jobsDirectory}/*/pid; do if ${isJobRunning}; then echo "job $pid"; fi; done
${selectOthers(runId)}
for file; do if is_running "$file"; then echo "action $pid"; fi; done`;
}

/** Their scripts may contain secrets. */
export const removeFinishedJobs: ShellScript = sh`for file in ${jobsDirectory}/*/pid; do
  [ ! -e "$file" ] || { ${isJobRunning}; } || rm -rf "\${file%/pid}"
done`;

/** Adds the files of finished actions to `"$@"`. */
export const selectFinished: ShellScript = sh`${isRunning}
for file in ${allActions}; do is_running "$file" || set -- "$@" "$file"; done`;
