import type { Static } from '@sinclair/typebox';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import {
  type IptablesEntry,
  type IptablesTable,
  iptablesChain,
  iptablesRule,
  keyPrefix,
  tableFunction,
} from '../facts/iptables-rules.ts';
import { anything, argumentsOf, choice, flag, ignored, notSupported, text } from './arguments.ts';
import { chainIgnored } from './error-codes.ts';
import { ruleArguments, ruleRefusal, ruleWords } from './iptables-rule.ts';
import { option, run } from './run-action.ts';

const args = argumentsOf(
  [],
  {
    chain: text('The chain. Only flush works without one.'),
    table: choice(['filter', 'nat', 'mangle', 'raw', 'security'], 'The table. Default filter.'),
    ip_version: choice(['ipv4', 'ipv6'], 'Whether iptables or ip6tables is used. Default ipv4.'),
    state: choice(['present', 'absent'], 'Default present. `absent` deletes all copies of the rule.'),
    action: choice(['append', 'insert'], 'Where a new rule is added. Default append.'),
    rule_num: text('The position for insert, from 1. An existing rule keeps its position.'),
    ...ruleArguments,
    set_counters: text('The counters of a new rule: PACKETS,BYTES.'),
    policy: choice(
      ['ACCEPT', 'DROP', 'QUEUE', 'RETURN'],
      'Sets the policy of a built-in chain instead of a rule.',
    ),
    flush: flag('Deletes all rules of the chain, or of the table. Acts in every run.'),
    chain_management: flag('Without a rule: creates or deletes the chain, according to state.'),
    wait: text('Seconds to wait for the lock of iptables. Default 10.'),
    numeric: ignored(anything('Ignored: addresses are never resolved to names.')),
  },
  'Rules are not saved for the next boot.',
  notSupported(['fragment'], 'use `command: iptables … -f`'),
);

type Args = Static<typeof args>;

interface Observed {
  /** The rule, or the chain if the task has no rule. A flush queries nothing. */
  readonly entry?: IptablesEntry;
}

export const iptablesStep = defineStep<typeof args, Observed>({
  name: 'iptables',
  summary: 'Manages a rule, a chain or a policy in the running iptables.',
  args,
  examples: [
    `- iptables:
    chain: INPUT
    protocol: tcp
    destination_port: 6443
    source: 10.0.0.0/24
    jump: ACCEPT
    comment: Kubernetes API`,
    `- iptables: chain=FORWARD policy=ACCEPT`,
  ],
  look(args): Queries<Observed> {
    const { chain } = args;
    if (chain === undefined || args.flush === true) return {};
    const rule = args.policy === undefined ? ruleOf(args) : [];
    const table = tableOf(args);
    return { entry: ask(rule.length === 0 ? iptablesChain(table, chain) : iptablesRule(table, chain, rule)) };
  },
  plan({ entry }, args): Plan<Observed> {
    const { chain, policy } = args;
    if (args.flush === true) {
      return policy === undefined
        ? planFlush(args)
        : refuse('flush and policy exclude each other', 'Write two tasks.');
    }
    if (chain === undefined || entry === undefined)
      return refuse('chain is missing', 'Add it: chain: INPUT.');
    const { program } = tableOf(args);
    if (entry.error?.isMissing === true)
      return refuse(`${program} is not installed`, 'Install it first: package: name=iptables.');
    if (entry.error !== undefined)
      return refuse(
        `${program} cannot read the rules: ${entry.error.text}`,
        'Use become: true. If another program holds the lock, raise wait.',
      );
    if (policy !== undefined) return planPolicy(entry, chain, policy, args);
    if (ruleOf(args).length === 0) return planChain(entry, chain, args);
    return ruleRefusal(args) ?? planRule(entry, chain, args);
  },
});

function planFlush(args: Args): Plan<Observed> {
  const words = ['-F', ...(args.chain === undefined ? [] : [args.chain])];
  return change('a flush is requested', [iptablesAction(args, words, 'removes')], {
    imperative: true,
    after: {},
    touches: [`${keyPrefix(tableOf(args), args.chain)}*`],
    result: () => resultOf(args),
  });
}

function planPolicy(entry: IptablesEntry, chain: string, policy: string, args: Args): Plan<Observed> {
  if (entry.policy === undefined)
    return refuse(
      `${chain} is not a built-in chain of the table ${tableOf(args).table}`,
      'Only built-in chains, such as INPUT, have a policy. End other chains with a rule.',
    );
  if (entry.policy === policy) return unchanged(`the policy of ${chain} is ${policy}`, resultOf(args));
  const action = iptablesAction(args, ['-P', chain, policy], policy === 'ACCEPT' ? 'none' : 'interrupts');
  return change(`the policy of ${chain} is ${entry.policy}`, [action], {
    after: { entry: { exists: true, policy } },
    result: () => resultOf(args),
  });
}

function planChain({ exists }: IptablesEntry, chain: string, args: Args): Plan<Observed> {
  const because = `the chain ${chain} ${exists ? 'exists' : 'is missing'}`;
  const idle = unchanged(because, resultOf(args));
  if (exists === (args.state !== 'absent')) return idle;
  if (args.chain_management !== true) return { ...idle, warning: chainIgnored() };
  return change(because, [iptablesAction(args, [exists ? '-X' : '-N', chain], exists ? 'removes' : 'none')], {
    after: { entry: { exists: !exists } },
    result: () => resultOf(args),
  });
}

function planRule({ exists }: IptablesEntry, chain: string, args: Args): Plan<Observed> {
  const because = `the rule ${exists ? 'is in' : 'is missing from'} ${chain}`;
  if (exists === (args.state !== 'absent')) return unchanged(because, resultOf(args));
  return change(because, [exists ? deletion(chain, args) : addition(chain, args)], {
    after: { entry: { exists: !exists } },
    result: () => resultOf(args),
  });
}

function addition(chain: string, args: Args): Run {
  const place = args.action === 'insert' ? ['-I', chain, args.rule_num || '1'] : ['-A', chain];
  return iptablesAction(args, [...place, ...ruleOf(args), ...option('-c', args.set_counters)], 'none');
}

/** `iptables -D` deletes only the first copy of a rule. */
function deletion(chain: string, args: Args): Run {
  const rule = [chain, ...ruleOf(args)];
  const script = sh`while table -C ${rule} >/dev/null 2>&1; do table -D ${rule} || exit; done`;
  return iptablesAction(args, ['-D', ...rule], 'removes', script);
}

function iptablesAction(
  args: Args,
  words: readonly string[],
  danger: Run['danger'],
  script: ShellScript = sh`table ${words}`,
): Run {
  const table = tableOf(args);
  const command = [table.program, ...option('-t', args.table), ...words];
  const subject = dangerSubject('iptables-command', ...command);
  return { ...run(sh`${command}`.text, lines(tableFunction(table), script), subject), danger };
}

function tableOf({ ip_version, table = 'filter', wait }: Args): IptablesTable {
  return { program: ip_version === 'ipv6' ? 'ip6tables' : 'iptables', table, waitS: wait || '10' };
}

function ruleOf(args: Args): readonly string[] {
  return ruleWords(args, args.ip_version === 'ipv6');
}

function resultOf(args: Args): Readonly<Record<string, unknown>> {
  return {
    ip_version: args.ip_version ?? 'ipv4',
    table: tableOf(args).table,
    chain: args.chain ?? null,
    flush: args.flush ?? false,
    rule: ruleOf(args).join(' '),
    state: args.state ?? 'present',
    chain_management: args.chain_management ?? false,
  };
}
