import { Type } from '@sinclair/typebox';
import { commaParts } from '../../core/words.ts';
import { type Refuse, refuse } from '../../engine/step.ts';
import { choice, type Given, list, text } from './arguments.ts';
import { option } from './run-action.ts';

type TcpFlags = string | readonly string[];

const tcpFlags = { type: ['string', 'array'], items: { type: 'string' } };

/** The arguments of the step `iptables` that make up a rule. */
export const ruleArguments = {
  protocol: text(
    'The protocol: tcp, udp, icmp … A leading ! negates it, like all matches that iptables can negate.',
  ),
  source: text('The source address or network.'),
  destination: text('The destination address or network.'),
  src_range: text('A range of source addresses: FIRST-LAST.'),
  dst_range: text('A range of destination addresses: FIRST-LAST.'),
  source_port: text('The source port, or FIRST:LAST.'),
  destination_port: text('The destination port, or FIRST:LAST.'),
  destination_ports: list('Several destination ports or ranges.'),
  in_interface: text('The interface on which the packet arrives. A final + is a wildcard.'),
  out_interface: text('The interface on which the packet leaves. A final + is a wildcard.'),
  match: list('Match extensions to load.'),
  ctstate: list('Connection states: NEW, ESTABLISHED, RELATED, INVALID …'),
  syn: choice(['ignore', 'match', 'negate'], 'Matches the first packet of a TCP connection, or all others.'),
  tcp_flags: Type.Unsafe<{ readonly flags: TcpFlags; readonly flags_set: TcpFlags }>({
    type: 'object',
    properties: { flags: tcpFlags, flags_set: tcpFlags },
    required: ['flags', 'flags_set'],
    additionalProperties: false,
    description: '`flags` lists the TCP flags to examine, and `flags_set` those that must be set.',
  }),
  icmp_type: text('The ICMP type, by name or number.'),
  match_set: text('The name of an ipset.'),
  match_set_flags: choice(
    ['src', 'dst', 'src,dst', 'dst,src', 'src,src', 'dst,dst'],
    'The fields of the packet to look up in match_set.',
  ),
  limit: text('The highest average rate of matches: 5/minute.'),
  limit_burst: text('The number of matches before limit applies.'),
  uid_owner: text('The user who sends the packet.'),
  gid_owner: text('The group that sends the packet.'),
  jump: text('The target: ACCEPT, DROP, another chain …'),
  goto: text('A chain in which to continue, without returning.'),
  reject_with: text('The error to send. Implies jump: REJECT.'),
  log_prefix: text('The prefix of log messages. Implies jump: LOG.'),
  log_level: choice(
    [...'01234567', 'emerg', 'alert', 'crit', 'error', 'warning', 'notice', 'info', 'debug'],
    'The level of log messages. Implies jump: LOG.',
  ),
  to_destination: text('For DNAT: the new destination.'),
  to_source: text('For SNAT: the new source.'),
  to_ports: text('For REDIRECT and MASQUERADE: the new port, or FIRST-LAST.'),
  gateway: text('For TEE: the host that gets the copy.'),
  set_dscp_mark: text('For DSCP: the value.'),
  set_dscp_mark_class: text('For DSCP: the class.'),
  comment: text('A comment. It is part of the rule: another comment makes another rule.'),
};

type Rule = Given<typeof ruleArguments>;

export function ruleRefusal(rule: Rule): Refuse | undefined {
  // Leaving out an empty match would make the rule apply to all packets.
  const empty = Object.keys(ruleArguments).find((name) => rule[name as keyof Rule] === '');
  if (empty !== undefined) return refuse(`${empty} is empty`, 'Give it a value, or use default(omit, true).');
  const { jump } = rule;
  if (isLogging(rule) && jump !== undefined && jump !== 'LOG')
    return refuse(`log_prefix and log_level are for jump: LOG, not ${jump}`, 'Log in a separate rule.');
  if (jump?.toUpperCase() === 'TEE' && rule.gateway === undefined)
    return refuse('jump: TEE needs a gateway', 'Add gateway.');
  if (rule.match_set !== undefined && rule.match_set_flags === undefined)
    return refuse('match_set needs match_set_flags', 'Add match_set_flags: src, or dst.');
  return undefined;
}

function isLogging(rule: Rule): boolean {
  return (rule.log_prefix ?? rule.log_level) !== undefined;
}

/** The options of iptables for a rule. The order is Ansible's: `iptables -C` finds a rule only with its matches in the same order. */
export function ruleWords(rule: Rule, isIpv6: boolean): readonly string[] {
  const { match = [], ctstate = [], destination_ports: ports = [], tcp_flags: tcp, syn = 'ignore' } = rule;
  const jump = rule.jump ?? (isLogging(rule) ? 'LOG' : undefined);
  /** Options after their extension, unless `match` has loaded it. */
  const once = (name: string, words: readonly string[]): readonly string[] =>
    match.includes(name) ? words : extension(name, words);
  const states = ctstate.length === 0 ? undefined : ctstate.join(',');
  return [
    ...negatable('-p', rule.protocol),
    ...negatable('-s', rule.source),
    ...negatable('-d', rule.destination),
    ...match.flatMap((name) => ['-m', name]),
    ...(tcp === undefined ? [] : ['--tcp-flags', flagList(tcp.flags), flagList(tcp.flags_set)]),
    ...option('-j', jump),
    ...option('--gateway', jump?.toUpperCase() === 'TEE' ? rule.gateway : undefined),
    ...option('--log-prefix', rule.log_prefix),
    ...option('--log-level', rule.log_level),
    ...option('--to-destination', rule.to_destination),
    ...extension('multiport', ports.length === 0 ? [] : ['--dports', ports.join(',')]),
    ...option('--to-source', rule.to_source),
    ...option('-g', rule.goto),
    ...negatable('-i', rule.in_interface),
    ...negatable('-o', rule.out_interface),
    ...negatable('--source-port', rule.source_port),
    ...negatable('--destination-port', rule.destination_port),
    ...option('--to-ports', rule.to_ports),
    ...option('--set-dscp', rule.set_dscp_mark),
    ...option('--set-dscp-class', rule.set_dscp_mark_class),
    ...{ ignore: [], match: ['--syn'], negate: ['!', '--syn'] }[syn],
    ...(match.includes('state') && !match.includes('conntrack')
      ? option('--state', states)
      : once('conntrack', option('--ctstate', states))),
    ...once('iprange', [
      ...negatable('--src-range', rule.src_range),
      ...negatable('--dst-range', rule.dst_range),
    ]),
    ...once(
      'set',
      rule.match_set === undefined
        ? []
        : [...negatable('--match-set', rule.match_set), rule.match_set_flags ?? ''],
    ),
    ...extension('limit', [...option('--limit', rule.limit), ...option('--limit-burst', rule.limit_burst)]),
    ...extension('owner', negatable('--uid-owner', rule.uid_owner)),
    ...extension('owner', negatable('--gid-owner', rule.gid_owner)),
    ...(jump === undefined && rule.reject_with !== undefined ? ['-j', 'REJECT'] : []),
    ...option('--reject-with', rule.reject_with),
    ...negatable(isIpv6 ? '--icmpv6-type' : '--icmp-type', rule.icmp_type),
    ...extension('comment', option('--comment', rule.comment)),
  ];
}

function extension(name: string, words: readonly string[]): readonly string[] {
  return words.length === 0 ? [] : ['-m', name, ...words];
}

function negatable(name: string, value: string | undefined): readonly string[] {
  return value?.startsWith('!') ? ['!', name, value.slice(1).trim()] : option(name, value);
}

function flagList(flags: TcpFlags): string {
  return (typeof flags === 'string' ? commaParts(flags) : flags).join(',');
}
