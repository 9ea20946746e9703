import type { Static } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { inEnglish } from '../facts/english.ts';
import { type UfwRuleState, type UfwState, ufwRule, ufwState } from '../facts/firewall.ts';
import { argumentsOf, choice, flag, text, whole } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { option, run } from './run-action.ts';

const args = argumentsOf([], {
  state: choice(
    ['enabled', 'disabled', 'reloaded', 'reset'],
    'Whether the firewall is on. `reloaded` and `reset` act in every run.',
  ),
  rule: choice(['allow', 'deny', 'reject', 'limit'], 'The action of a rule.'),
  port: text('Port numbers (6443, 30000:32767 or 80,443), or a name from /etc/services.', {
    aliases: ['to_port'],
  }),
  proto: choice(['any', 'tcp', 'udp', 'ipv6', 'esp', 'ah', 'gre', 'igmp'], 'Protocol. Default any.', {
    aliases: ['protocol'],
  }),
  from_ip: text('Source address or network. Default any.', { aliases: ['from', 'src'] }),
  from_port: text('Source port.'),
  to_ip: text('Destination address or network. Default any.', { aliases: ['to', 'dest'] }),
  direction: choice(
    ['in', 'out', 'incoming', 'outgoing', 'routed'],
    'The direction of the rule or, with default, of the default policy.',
  ),
  interface: text('Only traffic on this interface.', { aliases: ['if'] }),
  interface_in: text('Only traffic that comes in on this interface.', { aliases: ['if_in'] }),
  interface_out: text('Only traffic that leaves on this interface.', { aliases: ['if_out'] }),
  log: flag('Logs traffic that matches the rule.'),
  insert: whole('The position of a new rule, from 1. An existing rule keeps its position.'),
  insert_relative_to: choice(
    ['zero', 'first-ipv4', 'last-ipv4', 'first-ipv6', 'last-ipv6'],
    'Counts insert from this rule, which is then 0. Default zero.',
  ),
  name: text('An application profile, for instance OpenSSH.', { aliases: ['app'] }),
  default: choice(
    ['allow', 'deny', 'reject'],
    'The default policy, for incoming traffic unless direction is given.',
    { aliases: ['policy'] },
  ),
  logging: choice(['on', 'off', 'low', 'medium', 'high', 'full'], 'The log level.'),
  delete: flag('Removes the rule.'),
  comment: text('A comment for the rule.'),
  route: flag('The rule is for forwarded traffic.'),
});

type RuleArgs = Static<typeof args>;

interface Observed {
  readonly ufw: UfwState;
  readonly rule?: UfwRuleState;
}

export const ufwStep = defineStep<typeof args, Observed>({
  name: 'ufw',
  summary: 'Manages ufw rules and default policies, and enables or disables ufw.',
  args,
  examples: [`- ufw: rule=allow port=6443 proto=tcp from=10.0.0.0/24`, `- ufw: state=enabled default=deny`],
  look(args): Queries<Observed> {
    const rule = ruleOf(args);
    return { ufw: ask(ufwState), ...(rule === undefined ? {} : { rule: ask(ufwRule(rule)) }) };
  },
  plan(observed, args): Plan<Observed> {
    const { ufw } = observed;
    const { state, rule, logging } = args;
    if (!ufw.installed) {
      return state === 'disabled'
        ? unchanged('ufw is not installed')
        : refuse('ufw is not installed', 'Install it first: package: name=ufw.');
    }
    if (observed.rule?.error !== undefined)
      return refuse(`ufw does not accept the rule: ${observed.rule.error}`, 'Correct its arguments.');
    const parts = new ChangeParts<Observed>();
    const act = (because: string, ...words: readonly string[]) =>
      parts.add(
        because,
        run(`ufw ${words.join(' ')}`, sh`ufw ${words}`, dangerSubject('ufw-command', ...words)),
      );
    const isLogging = logging === 'on' ? ufw.logging !== 'off' : logging === ufw.logging;
    if (logging !== undefined && !isLogging)
      act(`logging is ${ufw.logging || 'unknown'}`, 'logging', logging);
    if (args.default !== undefined) {
      const [direction, now] = defaultPolicy(ufw, args.direction);
      if (now !== args.default)
        act(`the default for ${direction} is ${now || 'unknown'}`, 'default', args.default, direction);
    }
    if (rule !== undefined) {
      const words = ruleWords(args, rule);
      const exists = observed.rule?.exists === true;
      const route = args.route === true ? ['route'] : [];
      if (args.delete === true && exists)
        act(`the rule ${words.join(' ')} exists`, ...route, 'delete', ...words);
      if (args.delete !== true && !exists)
        parts.add(
          `the rule ${words.join(' ')} is missing`,
          addition(route, [...words, ...option('comment', args.comment)], args),
        );
    }
    if (state === 'enabled' && !ufw.active) act('ufw is off', '--force', 'enable');
    if (state === 'disabled' && ufw.active) act('ufw is on', 'disable');
    if (state === 'reloaded') act('a reload is requested', 'reload');
    if (state === 'reset') act('a reset is requested', '--force', 'reset');
    return parts.plan(unchanged('ufw is up to date', { active: ufw.active }), {
      touches: ['firewall:*'],
      imperative: state === 'reloaded' || state === 'reset' ? true : undefined,
    });
  },
});

function addition(route: readonly string[], words: readonly string[], args: RuleArgs): Run {
  const { insert, insert_relative_to: base = 'zero' } = args;
  if (insert === undefined || base === 'zero') {
    const all = [...route, ...option('insert', insert), ...words];
    return run(`ufw ${all.join(' ')}`, sh`ufw ${all}`, dangerSubject('ufw-command', ...all));
  }
  // ufw numbers the rules for IPv4 first, and refuses a position after the last rule.
  const script = sh`${inEnglish}
position=$(ufw status numbered | awk -v base=${base} -v offset=${insert} '
  /^\\[ *[0-9]+\\] / { last++; if ($0 !~ /\\(v6\\)/) ipv4 = last }
  END {
    at["first-ipv4"] = 1; at["last-ipv4"] = ipv4 ? ipv4 : 1
    at["first-ipv6"] = ipv4 + 1; at["last-ipv6"] = (last > ipv4) ? last : last + 1
    if (at[base] + offset <= last) print at[base] + offset
  }')
ufw ${route} \${position:+insert "$position"} ${words}`;
  return run(
    `ufw ${[...route, ...words].join(' ')}, at ${insert} from ${base}`,
    script,
    dangerSubject('ufw-insertion', String(insert), base, ...route, ...words),
  );
}

/** The ufw arguments that add the rule; `undefined` if the task has no rule. */
function ruleOf(args: RuleArgs): readonly string[] | undefined {
  if (args.rule === undefined) return undefined;
  return [
    ...(args.route === true ? ['route'] : []),
    ...ruleWords(args, args.rule),
    ...option('comment', args.delete === true ? undefined : args.comment),
  ];
}

/** ufw's name for a direction, and the default policy for that direction. */
function defaultPolicy(ufw: UfwState, direction = 'in'): readonly [direction: string, policy: string] {
  if (direction === 'routed') return ['routed', ufw.defaultRouted];
  return direction.startsWith('out') ? ['outgoing', ufw.defaultOutgoing] : ['incoming', ufw.defaultIncoming];
}

/** The direction and interfaces of a rule: `in on eth0 out on eth1`. */
function interfaceWords(args: RuleArgs): readonly string[] {
  const direction =
    args.direction === undefined ? undefined : args.direction.startsWith('out') ? 'out' : 'in';
  const on = (way: string, name: string | undefined) => (name === undefined ? [] : [way, 'on', name]);
  const interfaces = [...on('in', args.interface_in), ...on('out', args.interface_out)];
  if (interfaces.length > 0) return interfaces;
  if (args.interface !== undefined) return on(direction ?? 'in', args.interface);
  return direction === undefined ? [] : [direction];
}

/** The long form, which ufw accepts for every rule. */
function ruleWords(args: RuleArgs, rule: string): readonly string[] {
  const start = [rule, ...interfaceWords(args), ...(args.log === true ? ['log'] : [])];
  if (args.name !== undefined)
    return args.from_ip === undefined
      ? [...start, args.name]
      : [...start, 'from', args.from_ip, 'to', 'any', 'app', args.name];
  return [
    ...start,
    ...['from', args.from_ip ?? 'any'],
    ...option('port', args.from_port),
    ...['to', args.to_ip ?? 'any'],
    ...option('port', args.port),
    ...option('proto', args.proto === 'any' ? undefined : args.proto),
  ];
}
