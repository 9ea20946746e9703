import { assignmentsOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { orFormerUnit, type Role, unitName } from '../rules/paths.ts';
import { lateAgent } from './late-agent.ts';
import { endingsInFile, endingsOfStarts, messageOf, searchedLines } from './log-endings.ts';
import { type ProcessStart, processStart, processStartIn } from './process-start.ts';

/** The service state and log findings of a starting k3s. */
export interface StartState {
  readonly state: string;
  /** It is inactive, and nothing will start it: systemd has queued no job, or under OpenRC the start guard has refused. */
  readonly staysStopped?: true;
  readonly invocation: string;
  /** How often systemd has restarted it since it was last started by hand. */
  readonly restarts: number;
  /** The current process; `undefined` if none runs. */
  readonly started?: ProcessStart;
  /** `complaint`, or else the last log line of this start. */
  readonly lastLog: string;
  /** The latest `Waiting …` or `Failed to …` message, and how often the recent log lines repeat it. */
  readonly complaint?: { readonly text: string; readonly times: number };
  /** The exit reason of the current process. */
  readonly ending?: string;
  /** The exit reasons of earlier processes that systemd restarted, oldest first. */
  readonly earlier?: readonly string[];
  /** The last exit reason since k3s was started manually. */
  readonly lastWords: string;
}

/** Read repeatedly while k3s starts. */
export function startState(role: Role): Fact<StartState> {
  return {
    key: `k3s:start:${role}`,
    sh: startQueries(role),
    parse: ({ stdout }) => startStateIn(stdout),
    volatile: true,
  };
}

/** The script of `startState`, for facts that extend it. */
export function startQueries(role: Role): ShellScript {
  const unit = unitName(role);
  return sh`unit=${unit}; ${orFormerUnit}
if [ -d /run/systemd/system ]; then
  shown=$(systemctl show --no-pager -p ActiveState,SubState,InvocationID,NRestarts,MainPID,Job "$unit.service")
  id= pid=; for line in $shown; do case $line in InvocationID=*) id=\${line#*=} ;; MainPID=*) pid=\${line#*=} ;; esac; done
  started="/run/systemd/units/invocation:$unit.service"
  printf '%s\n' "$shown"
  ${lateAgent(role)}
  journalctl "_SYSTEMD_INVOCATION_ID=$id" -n 60 -o cat --no-pager 2> /dev/null | ${latestLines}
  journalctl -u "$unit.service" -n ${searchedLines} -o short --no-pager 2> /dev/null | ${endingsOfStarts}
else
  if rc-service "$unit" status > /dev/null 2>&1; then echo ActiveState=active; else echo ActiveState=inactive; fi
  # OpenRC does not repeat a start that the guard has refused in this boot.
  case $(find /run/openrc/softlevel ! -newer "/var/log/$unit.log" -exec tail -n 1 "/var/log/$unit.log" ';' 2> /dev/null) in *fleet-guard:*) echo Job= ;; esac
  started="/run/$unit.pid"; [ -e "$started" ] || started="/run/supervise-$unit.pid"
  pid=$(cat "$started" 2> /dev/null); [ -z "$pid" ] || echo "InvocationID=$pid"
  tail -n 60 "/var/log/$unit.log" 2> /dev/null | ${latestLines}
  tail -n ${searchedLines} "/var/log/$unit.log" 2> /dev/null | ${endingsInFile}
fi
${processStart}
true`;
}

/** k3s logs in logrus format; its embedded components use other formats. */
const latestLines = sh`sed -n '/./h; s/^time=/Said=&/p; \${x;s/^/Log=/p;}'`;

export function startStateIn(stdout: string): StartState {
  const pairs = assignmentsOf(stdout);
  const values = new Map(pairs);
  const valuesOf = (name: string) => pairs.flatMap(([key, value]) => (key === name ? [value] : []));
  const counted = values.get('NRestarts');
  const started = processStartIn(values);
  const starts = valuesOf('Start');
  const state = values.get('ActiveState') ?? 'inactive';
  const { ending, earlier } =
    state === 'inactive'
      ? { earlier: [] }
      : counted !== undefined
        ? endingsOf(starts.slice(-1 - Number(counted)), values.get('SubState') ?? '')
        : endingsSince(starts, started?.at ?? 0);
  const k3sLines = valuesOf('Said')
    .slice(-20)
    .filter((line) => !startupNoise.test(line));
  const complaint = complaintIn(k3sLines);
  return {
    state,
    ...(state === 'inactive' && values.get('Job') === '' ? { staysStopped: true } : {}),
    invocation: values.get('InvocationID') ?? '',
    restarts: Number(counted ?? earlier.length),
    ...(started === undefined ? {} : { started }),
    lastLog: complaint?.text ?? messageOf(k3sLines.at(-1) ?? values.get('Log') ?? ''),
    ...(complaint === undefined ? {} : { complaint }),
    ...(ending === undefined ? {} : { ending }),
    earlier,
    lastWords: ending ?? earlier.at(-1) ?? '',
  };
}

interface Endings {
  readonly ending?: string;
  readonly earlier: readonly string[];
}

/** Substates in which the process has exited, even without a logged reason: systemd waits a few seconds before a restart. */
const exitedSubstates = /^(?:auto-restart|failed|dead-before)/;

/** @param starts lines of `endingsOfStarts`, since the last manual start */
function endingsOf(starts: readonly string[], subState: string): Endings {
  const reasons = starts.map((line) => messageOf(line.replace('!', '')));
  const ending =
    starts.at(-1)?.startsWith('!') === true || exitedSubstates.test(subState) ? reasons.at(-1) : undefined;
  return { ...(ending === undefined ? {} : { ending }), earlier: reasons.slice(0, -1) };
}

/**
 * The exit reasons that k3s logged since `at`.
 * @param lines of `endingsInFile`. If a process exits before it logs its start, only its exit reason separates it from the next
 */
function endingsSince(lines: readonly string[], at: number): Endings {
  let time = 0;
  const reasons: (string | undefined)[] = [];
  for (const line of lines) {
    time = Date.parse(/time="([^"]*)"/.exec(line)?.[1] ?? '') / 1000 || time;
    if (time < at) continue;
    if (line.startsWith('!')) reasons.push(messageOf(line.slice(1)));
    else if (line.includes('msg="Starting k3s ')) reasons.push(undefined);
  }
  const ending = reasons.at(-1);
  const earlier = reasons.slice(0, ending === undefined ? undefined : -1).filter((one) => one !== undefined);
  return { ...(ending === undefined ? {} : { ending }), earlier };
}

/** Noise of every server start: rejected requests, and failed connections to its own loopback ports. */
const startupNoise =
  / msg="(?:Sending HTTP|(?!Failed to ping).*(?:127\.0\.0\.1|\[::1\]):\d+: connect: connection refused)/;

/** The last three are the join errors of an agent without `joinErrorPrefix`. Source: pkg/clientaccess of k3s. */
const complaintLine =
  / msg="(?:Waiting |Failed to (?:validate|test|get|retrieve|connect|start|ping) |failed to get CA certs|CA cert validation failed|token CA hash does not match)/;

function complaintIn(lines: readonly string[]): StartState['complaint'] {
  const complaints = lines.filter((line) => complaintLine.test(line)).map(messageOf);
  const text = complaints.at(-1);
  return text === undefined
    ? undefined
    : { text, times: complaints.filter((one) => isSame(one, text)).length };
}

/** Whether two messages differ only in numbers, such as ports and times. */
export function isSame(one: string, other: string): boolean {
  const kind = (text: string) => text.replaceAll(/\d+/g, '0');
  return kind(one) === kind(other);
}

/** For the error of a failed start: a heading with the command that shows the k3s log, and its last lines, truncated. */
export function lastLogLines(role: Role): Fact<string> {
  const unit = unitName(role);
  return {
    key: `k3s:log:${role}`,
    sh: sh`unit=${unit}; ${orFormerUnit}
if [ -d /run/systemd/system ]; then echo "journalctl -u $unit"; else echo ${`tail /var/log/${unit}.log`}; fi
{ if [ -d /run/systemd/system ]; then journalctl -u "$unit.service" -n 400 -o cat --no-pager; else tail -n 400 ${`/var/log/${unit}.log`}; fi; } 2> /dev/null | { grep -E '^(time=|panic: |fatal error: )' || true; } | tail -n 8 | cut -c 1-300`,
    parse: ({ stdout }) => stdout.trimEnd().replace(/^.+/, 'the last lines of the k3s log ($&):'),
    volatile: true,
  };
}
