import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import {
  parseService,
  type ServiceState,
  serviceInDetail,
  systemctlIn,
  type UnitScope,
} from '../facts/service.ts';
import { choice, flag } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { run } from './run-action.ts';

/** The arguments that `service` and `systemd` share. */
export const serviceArguments = {
  state: choice(
    ['started', 'stopped', 'restarted', 'reloaded'],
    'The desired state. `restarted` and `reloaded` act in every run.',
  ),
  enabled: flag('Whether the service starts at boot.'),
};

export interface DesiredService {
  readonly name: string;
  readonly state?: 'started' | 'stopped' | 'restarted' | 'reloaded';
  readonly enabled?: boolean;
  readonly masked?: boolean;
  /** systemctl commands that run first, on every run. */
  readonly reloads?: readonly Reload[];
  /** For systemctl: `--no-block`, `--force`. */
  readonly flags?: readonly string[];
  readonly scope?: UnitScope;
  readonly runlevel?: string;
}

export type Reload = 'daemon-reload' | 'daemon-reexec';

type Observed = { service: ServiceState };

/** `restarted` and `reloaded` act on every run. */
export function planService({ service }: Readonly<Observed>, desired: DesiredService): Plan<Observed> {
  const { name, state, enabled, masked, reloads = [], flags = [], scope } = desired;
  const refusal = refusalOf(service, desired);
  if (refusal !== undefined) return refusal;
  const parts = new ChangeParts<Observed>();
  for (const verb of reloads) parts.add(`${verb} is requested`, reloadAction(verb, scope));
  // A reload can add and remove units.
  if (reloads.length > 0)
    parts.actions.push(run(`look up ${name}`, lookUpScript(desired), dangerSubject('service-lookup', name)));
  const preparations = parts.actions.length;

  let after = service;
  const act = (
    because: string,
    verb: string,
    script: ShellScript,
    next: Partial<ServiceState> = {},
  ): void => {
    const danger = next.active === 'inactive' ? 'interrupts' : undefined;
    parts.add(because, {
      ...run(`${verb} ${name}`, script, dangerSubject('service-command', verb, name)),
      danger,
    });
    after = { ...after, ...next };
  };
  const systemctl = (verb: string): ShellScript => sh`${systemctlIn(scope)} ${[...flags, verb]} -- ${name}`;
  const isUnmasking = masked === false && service.masked;
  if (isUnmasking) act('masked', 'unmask', systemctl('unmask'), { masked, enablement: 'disabled' });
  if (masked === true && !service.masked)
    act('not masked', 'mask', systemctl('mask'), { masked, enablement: 'masked' });
  // A mask hides whether the unit is enabled.
  const setsEnablement = enabled !== undefined && (isUnmasking || enabled !== isEnabled(after));
  if (setsEnablement) {
    const verb = enabled ? 'enable' : 'disable';
    const script =
      service.manager === 'systemd'
        ? systemctl(verb)
        : sh`rc-update ${enabled ? 'add' : 'del'} ${name} ${desired.runlevel ?? 'default'}`;
    act(enabled ? 'not enabled at boot' : 'enabled at boot', verb, script, {
      enablement: `${verb}d`,
    });
  }
  const verb = controlVerb(service, state);
  if (verb !== undefined) {
    const because =
      verb === 'restart' || verb === 'reload' ? `a ${verb} is requested` : `currently ${service.active}`;
    const script =
      service.manager === 'systemd' ? withJournal(systemctl(verb), desired) : sh`rc-service ${name} ${verb}`;
    act(because, verb, script, { active: verb === 'stop' ? 'inactive' : 'active' });
  }

  const changes = parts.actions.length > preparations;
  const isRepeated = state === 'restarted' || state === 'reloaded';
  // As in Ansible, only the command must succeed: a oneshot service is inactive again after it has run.
  const isUnverifiable =
    verb === 'start' || (setsEnablement && !['enabled', 'disabled'].includes(service.enablement));
  return parts.plan(unchanged(`${name} is ${describe(service)}`, resultOf(desired, service)), {
    subject: name,
    imperative:
      isRepeated || isUnverifiable || reloads.length > 0 || flags.includes('--no-block') || undefined,
    changesNothing: !changes || undefined,
    after: { service: after },
    touches: changes ? ['service:*', 'port:*'] : undefined,
    result: (answers) => {
      const lookedUp = answers[preparations - 1];
      if (lookedUp?.stderr.includes(missingText(name))) return { ...missingResult(name), changed: false };
      const before = lookedUp?.code === 0 ? parseService(lookedUp) : service;
      return {
        ...resultOf(desired, before),
        changed: changes && (answers.length === 0 || answers.at(-1)?.code === 0),
      };
    },
  });
}

export function reloadAction(verb: Reload, scope?: UnitScope): Run {
  return run(
    verb === 'daemon-reload' ? 'reload the unit files' : 'restart systemd',
    sh`${systemctlIn(scope)} ${verb}`,
  );
}

function refusalOf(service: ServiceState, desired: DesiredService): Refuse | undefined {
  const { name, state, enabled, masked, reloads = [] } = desired;
  if (service.manager === 'none')
    return refuse('the host runs neither systemd nor OpenRC', 'Skip services on this host.');
  if (/[*?[]/.test(name))
    return refuse(`${name} is a pattern, not the name of a service`, 'Name one service, or use a loop.');
  if (service.error !== undefined)
    return refuse(
      `the systemd of the user cannot be reached: ${service.error}`,
      'Start it, also at boot, in an earlier task as root: command: loginctl enable-linger USER.',
    );
  if (reloads.length > 0) return undefined;
  if (!service.exists && needsUnit(desired))
    return {
      ...refuse(missingText(name), 'Check its name, or install its package first.'),
      details: missingResult(name),
    };
  const starts = (controlVerb(service, state) ?? 'stop') !== 'stop';
  if (service.masked && masked !== false && (starts || enabled === true))
    return refuse(`${name} is masked`, 'Unmask it: systemd: name=… masked=false.');
  return undefined;
}

/** A unit can be masked before it is installed. */
function needsUnit({ state, enabled }: DesiredService): boolean {
  return state !== undefined || enabled !== undefined;
}

function missingText(name: string): string {
  return `there is no service ${name} on the host`;
}

/** Playbooks search `msg` for these words of Ansible, to stop a service that may not be installed. */
function missingResult(name: string): Readonly<Record<string, unknown>> {
  return { msg: `Could not find the requested service ${name}: host` };
}

function lookUpScript(desired: DesiredService): ShellScript {
  const query = serviceInDetail(desired.name, desired.scope).sh;
  if (!needsUnit(desired)) return query;
  return sh`unit=$(\n${query}\n)
printf '%s\\n' "$unit"
case $unit in *LoadState=not-found*) printf '%s\\n' ${missingText(desired.name)} >&2; exit 1 ;; esac`;
}

function controlVerb(
  { active }: ServiceState,
  state: DesiredService['state'],
): 'start' | 'stop' | 'restart' | 'reload' | undefined {
  const isRunning = ['active', 'reloading', 'activating'].includes(active);
  if (state === 'stopped') return isRunning || active === 'deactivating' ? 'stop' : undefined;
  if (state === 'restarted') return 'restart';
  if (state === undefined) return undefined;
  if (!isRunning) return 'start';
  return state === 'reloaded' ? 'reload' : undefined;
}

/** Interprets the output of `systemctl is-enabled` as Ansible does. */
function isEnabled({ enablement, hasLinks = false }: ServiceState): boolean {
  if (['alias', 'indirect'].includes(enablement)) return hasLinks;
  return ['enabled', 'static', 'generated', 'transient'].includes(enablement);
}

function describe(service: ServiceState): string {
  return [service.active, service.enablement].filter((word) => word !== '').join(' and ');
}

/** If the command fails, the error shows the last lines of the unit's journal. */
function withJournal(command: ShellScript, { name, scope }: DesiredService): ShellScript {
  return lines(
    sh`${command} && exit 0`,
    sh`c=$?`,
    sh`journalctl -q --no-pager -n 20 -o cat ${scope === 'user' ? '--user-unit' : '-u'} ${name} >&2 2>/dev/null`,
    sh`exit "$c"`,
  );
}

/** @param before as in Ansible, `status` describes the unit before the step changed it */
function resultOf(
  { name, state, enabled }: DesiredService,
  before: ServiceState,
): Readonly<Record<string, unknown>> {
  return {
    name,
    state: state === 'stopped' || (state === undefined && before.active !== 'active') ? 'stopped' : 'started',
    enabled: enabled ?? isEnabled(before),
    status: { ActiveState: before.active, SubState: before.sub, ...before.properties },
  };
}
