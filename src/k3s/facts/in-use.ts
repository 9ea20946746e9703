import { assignmentsOf } from '../../ansible/facts/answer-lines.ts';
import { hasUnit } from '../../ansible/facts/service.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import {
  binaryPath,
  configFolder,
  configPath,
  fetchedSettingsPath,
  orFormerUnit,
  type Role,
  registriesPath,
  unitName,
} from '../rules/paths.ts';
import { inputIn, type StartupInput } from '../rules/startup-inputs.ts';
import { lateAgent } from './late-agent.ts';
import { type ProcessStart, processStart, processStartIn } from './process-start.ts';
import { addStartupFiles } from './written-files.ts';

type PlannedInputs = Readonly<Record<string, readonly StartupInput[]>>;

/** The k3s service, and files that have changed since it started. */
export interface InUse {
  readonly state: 'absent' | 'inactive' | 'activating' | 'active' | 'deactivating' | 'failed';
  readonly enabled: boolean;
  /** Different after every start; empty if it never ran. */
  readonly invocation: string;
  /** The current process; `undefined` if none runs. */
  readonly started?: ProcessStart;
  /** Files that k3s reads only at its start and that have changed since. */
  readonly newerThanStart: readonly string[];
  /** Only in a plan: files that the run would write, which k3s reads at its next start. */
  readonly readAnew?: readonly string[];
  /** Only in a plan: the inputs that the run would change, by the file that it would write. */
  readonly plannedInputs?: PlannedInputs;
}

/**
 * Whether the service is installed and stopped, with no restart pending. systemd reports `failed` if k3s exited with an error
 * while stopping, which happens without a quorum.
 */
export function isStopped({ state }: Pick<InUse, 'state'>): boolean {
  return state === 'inactive' || state === 'failed';
}

/**
 * Finds changed files by comparing them with the start of the service, so that an interrupted run cannot lose a restart. systemd
 * writes `/run/systemd/units/invocation:UNIT` at every start, and supervise-daemon its pid file; files newer than that have
 * changed since. For a symlink, both the link and its target count.
 */
export function inUse(role: Role, systemdFolder: string): Fact<InUse> {
  const unit = unitName(role);
  return {
    key: `k3s:in-use:${role}`,
    sh: sh`if [ -d /run/systemd/system ]; then
  ${hasUnit}
  unit=${unit}; ${orFormerUnit}
  unit=$unit.service; pid=
  if has_unit "$unit"; then
    shown=$(systemctl show --no-pager -p LoadState,ActiveState,UnitFileState,InvocationID,MainPID "$unit")
    printf '%s\\n' "$shown"
    ${lateAgent(role)}
    for line in $shown; do case $line in MainPID=*) pid=\${line#*=} ;; esac; done
  fi
  started="/run/systemd/units/invocation:$unit"
  set -- ${[`${systemdFolder}/${unit}.service`, `${systemdFolder}/${unit}.service.env`, `${systemdFolder}/${unit}.service.d`]}
else
  unit=${unit}
  [ -e "/etc/init.d/$unit" ] && echo LoadState=loaded
  rc-service "$unit" status > /dev/null 2>&1; echo "OpenRC=$?"
  if rc-update show 2> /dev/null | grep -q "^ *$unit |.*[a-z]"; then echo UnitFileState=enabled; fi
  started="/run/$unit.pid"; [ -e "$started" ] || started="/run/supervise-$unit.pid"
  pid=$(cat "$started" 2> /dev/null); [ -z "$pid" ] || echo "InvocationID=$pid"
  set -- "/etc/init.d/$unit" ${`${configFolder}/${unit}.env`}
fi
if [ -e "$started" ] || [ -L "$started" ]; then
  set -- ${binaryPath} ${configPath} ${`${configFolder}/config.yaml.d`} ${registriesPath} ${fetchedSettingsPath} "$@"
  ${addStartupFiles}
  find -L "$@" -newer "$started" 2> /dev/null
  for path; do [ ! -L "$path" ] || find "$path" -newer "$started" 2> /dev/null; done
fi
${processStart}
true`,
    parse: ({ stdout }) => {
      const pairs = assignmentsOf(stdout);
      const values = new Map(pairs);
      const loaded = values.get('LoadState') === 'loaded';
      const started = processStartIn(values);
      const active = values.has('OpenRC')
        ? openRcState(values.get('OpenRC') ?? '')
        : values.get('ActiveState');
      return {
        state: loaded ? stateOf(active) : 'absent',
        enabled: values.get('UnitFileState') === 'enabled',
        invocation: values.get('InvocationID') ?? '',
        ...(started === undefined ? {} : { started }),
        newerThanStart: [...new Set(stdout.split('\n').filter((line) => line.startsWith('/')))],
      };
    },
  };
}

function stateOf(active: string | undefined): InUse['state'] {
  switch (active) {
    case 'active':
    case 'reloading':
      return 'active';
    case 'activating':
    case 'deactivating':
    case 'failed':
      return active;
    default:
      return 'inactive';
  }
}

/** `rc-service X status` exits with 0 if started, 8 if starting and 32 if crashed. */
function openRcState(code: string): string {
  return { '0': 'active', '8': 'activating', '32': 'failed' }[code] ?? 'inactive';
}

/** The service after a plan has written these files. */
export function withNewer(state: InUse, ...paths: readonly string[]): InUse {
  return withPlannedInputs(state, Object.fromEntries(paths.map((path) => [path, [inputIn(path)]])));
}

/** Like `withNewer`, for files whose path does not show which input changes. */
export function withPlannedInputs(state: InUse, inputs: PlannedInputs): InUse {
  if (state.state === 'absent' || state.invocation === '') return state;
  const paths = Object.keys(inputs);
  return {
    ...state,
    newerThanStart: [...new Set([...state.newerThanStart, ...paths])],
    readAnew: [...new Set([...(state.readAnew ?? []), ...paths])],
    plannedInputs: { ...state.plannedInputs, ...inputs },
  };
}
