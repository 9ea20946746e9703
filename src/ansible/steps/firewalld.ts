import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { type DangerSubject, dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { firewalldEntry } from '../facts/firewall.ts';
import { anything, argumentsOf, choice, flag, ignored, notSupported, text, whole } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { run } from './run-action.ts';

const args = argumentsOf(
  ['state'],
  {
    state: choice(['enabled', 'disabled', 'present', 'absent'], 'Whether the zone has the given entry.'),
    zone: text('The zone. Default: the default zone of firewalld.'),
    service: text('A firewalld service, for instance ssh.'),
    port: text('Port and protocol: 6443/tcp, 30000-32767/tcp.'),
    source: text('A network. Its traffic belongs to the zone.'),
    interface: text('An interface. Its traffic belongs to the zone.'),
    protocol: text('A protocol.'),
    rich_rule: text('A firewalld rich rule.'),
    masquerade: flag('Masquerading in the zone. Only true is supported; disable it with state.'),
    permanent: flag(
      'Changes the permanent configuration, which survives a reload and a reboot. Default false; always true if firewalld is not running.',
    ),
    immediate: flag('Changes the running firewall. Default: the opposite of permanent.'),
    offline: ignored(anything('Ignored: if firewalld is not running, its offline configuration is changed.')),
    timeout: ignored(whole('Ignored: the rule does not expire.')),
  },
  notSupported(
    ['icmp_block', 'icmp_block_inversion', 'target', 'port_forward'],
    'use `rich_rule` or `command: firewall-cmd …`',
  ),
);

type ZoneArgs = Static<typeof args>;

export const firewalldStep = defineStep({
  name: 'firewalld',
  summary: 'Adds or removes a service, port, source, interface or rule in a firewalld zone.',
  args,
  examples: [`- firewalld: port=6443/tcp permanent=true immediate=true state=enabled`],
  look: (args) => ({ entry: ask(firewalldEntry(args.zone, optionOf(args) ?? 'masquerade')) }),
  plan(observed, args) {
    const { entry } = observed;
    const shouldExist = args.state === 'enabled' || args.state === 'present';
    if (!entry.installed) {
      return shouldExist
        ? refuse('firewalld is not installed', 'Install it first, or skip this step for this host.')
        : unchanged('firewalld is not installed');
    }
    const option = optionOf(args);
    if (option === undefined)
      return refuse('no entry is given', 'Add service, port, source or another entry.');
    const name = option.replace(/^rich-rule=rule\b/, 'rich rule').replace('=', ' ');
    const isPermanent = args.permanent === true || !entry.running;
    const isImmediate = entry.running && (args.immediate ?? args.permanent !== true);
    const answers = [...(isPermanent ? [entry.permanent] : []), ...(isImmediate ? [entry.inUse] : [])];
    const problem = answers.find((answer) => typeof answer === 'string');
    if (problem !== undefined)
      return refuse(`firewalld does not accept ${name}: ${problem}`, 'Correct the entry or the zone.');
    const inZone = args.zone === undefined ? [] : [`--zone=${args.zone}`];
    const words = [...inZone, `--${shouldExist ? 'add' : 'remove'}-${option}`];
    const what = `${shouldExist ? 'add' : 'remove'} ${name}`;
    const subject = (scope: 'permanent' | 'runtime'): DangerSubject =>
      dangerSubject(shouldExist ? 'firewalld-entry' : 'firewalld-entry-removal', scope, option);
    const state = shouldExist ? 'missing' : 'present';
    const parts = new ChangeParts<typeof observed>();
    let after = entry;
    if (isPermanent && entry.permanent !== shouldExist) {
      const script = entry.running
        ? sh`firewall-cmd -q --permanent ${words}`
        : sh`firewall-offline-cmd ${words}`;
      parts.add(
        `${name} is ${state} in the permanent configuration`,
        run(`${what} permanently`, script, subject('permanent')),
      );
      after = { ...after, permanent: shouldExist };
    }
    if (isImmediate && entry.inUse !== shouldExist) {
      parts.add(`${name} is ${state}`, run(what, sh`firewall-cmd -q ${words}`, subject('runtime')));
      after = { ...after, inUse: shouldExist };
    }
    return parts.plan(unchanged(`${name} is ${shouldExist ? 'present' : 'missing'}`), {
      after: { entry: after },
      touches: ['firewall:*'],
    });
  },
});

/** The suffix of `--add-…`, `--remove-…` and `--query-…`. Versions: docs/reference/other-programs.md. */
function optionOf(args: ZoneArgs): string | undefined {
  for (const kind of ['service', 'port', 'source', 'interface', 'protocol'] as const) {
    const value = args[kind];
    if (value !== undefined) return `${kind}=${value}`;
  }
  if (args.rich_rule !== undefined) return `rich-rule=${args.rich_rule.trim()}`;
  return args.masquerade === true ? 'masquerade' : undefined;
}
