import { isIPv6 } from 'node:net';
import type { UfwState } from '../../ansible/facts/firewall.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { change, type Diff, unchanged } from '../../engine/step.ts';
import { managedPrefix } from '../facts/firewall.ts';
import { normalNetwork, portText } from '../network/rules/network-needs.ts';
import type { FirewallNeeds, FirewallPart, ResolvedOpening } from './firewall-needs.ts';

/** A rule of ufw, existing or desired. Without ports it applies to all ports. */
export interface UfwRule {
  readonly route: boolean;
  readonly action: string;
  readonly from: string;
  readonly to: string;
  readonly protocol: string;
  readonly ports: readonly { readonly first: number; readonly last: number }[];
  readonly comment: string;
  /** The rule has parts that fleet does not interpret: an interface, outgoing traffic, an application profile. */
  readonly special: boolean;
  /** The rule as `ufw show added` prints it, without the comment. */
  readonly listed: string;
}

/**
 * Adds rules that contain fleet's name. An equal unmanaged rule is reused.
 * @param knowsVrrp see `ufwSupportsVrrp`; with older ufw versions all traffic from the other servers is allowed
 */
export function planUfw(ufw: UfwState, needs: FirewallNeeds, ipv6: boolean, knowsVrrp = true): FirewallPart {
  const present = ufw.added.map(readUfwRule);
  const desired = ufwRules(needs, ipv6, knowsVrrp);
  const keys = new Map(desired.map((rule) => [keyOf(rule), rule]));
  const there = new Set(present.filter((rule) => !rule.special).map(keyOf));
  const missing = [...keys].filter(([key]) => !there.has(key)).map(([, rule]) => rule);
  const obsolete =
    needs.unknown.length > 0 ? [] : present.filter((rule) => isManaged(rule) && !keys.has(keyOf(rule)));
  if (missing.length + obsolete.length === 0) return unchanged('ufw allows what k3s needs');
  const because = [
    ...(missing.length > 0
      ? [`ufw lacks ${missing.length} ${missing.length === 1 ? 'rule' : 'rules'} that k3s needs`]
      : []),
    ...(obsolete.length > 0
      ? [
          `${obsolete.length} of fleet's rules in ufw ${obsolete.length === 1 ? 'is' : 'are'} no longer needed`,
        ]
      : []),
  ];
  const script = lines(
    sh`set -e`,
    ...missing.map(
      (rule) => sh`ufw ${[...(rule.route ? ['route'] : []), ...wordsOf(rule), 'comment', rule.comment]}`,
    ),
    ...obsolete.map(deletion),
  );
  const action: Action = {
    kind: 'run',
    what: `add ${missing.length} rules to ufw, remove ${obsolete.length}`,
    danger: 'none',
    script,
    survives: true,
  };
  return change<never>(because.join('; '), [action], {
    diff: [diffOf(present, missing, obsolete)],
  });
}

/** Removes fleet's rules, even if ufw is not active. */
export function planWithoutUfw(ufw: UfwState): FirewallPart {
  const present = ufw.added.map(readUfwRule);
  const own = present.filter(isManaged);
  if (own.length === 0) return unchanged('ufw has no fleet-managed rules');
  return change<never>(
    `ufw has ${own.length} fleet-managed rules`,
    [
      {
        kind: 'run',
        what: `remove ${own.length} rules from ufw`,
        danger: 'none',
        script: lines(sh`set -e`, ...own.map(deletion)),
        survives: true,
      },
    ],
    { diff: [diffOf(present, [], own)] },
  );
}

function deletion(rule: UfwRule): ShellScript {
  const words = rule.listed.replace(/^route /, '').split(' ');
  return rule.route ? sh`ufw route delete ${words}` : sh`ufw delete ${words}`;
}

function diffOf(present: readonly UfwRule[], more: readonly UfwRule[], less: readonly UfwRule[]): Diff {
  const own = present.filter(isManaged);
  const text = (rules: readonly UfwRule[]) => rules.map((rule) => `${rule.listed}\n`).join('');
  const after = text([...own.filter((rule) => !less.includes(rule)), ...more]);
  return {
    subject: "fleet's rules in ufw",
    before: own.length === 0 ? undefined : text(own),
    after: after === '' ? undefined : after,
  };
}

/** One rule for each source and protocol, because ufw has no sets of addresses. */
function ufwRules(needs: FirewallNeeds, ipv6: boolean, knowsVrrp: boolean): readonly UfwRule[] {
  const bySource = new Map<string, ResolvedOpening[]>();
  for (const opening of needs.openings)
    for (const source of opening.sources) {
      const key = `${source} ${opening.protocol}`;
      bySource.set(key, [...(bySource.get(key) ?? []), opening]);
    }
  const rules = [...bySource].map(([key, openings]): UfwRule => {
    const [from = '', protocol = ''] = key.split(' ');
    // A node may be an API client too.
    const ports = [...new Map(openings.map(({ first, last }) => [first, { first, last }])).values()].sort(
      (one, other) => one.first - other.first,
    );
    const what = [...new Set(openings.map((opening) => opening.what))].join(' ');
    return rule({ from, protocol, ports, comment: `${managedPrefix} ${what}` });
  });
  const protocol = knowsVrrp ? 'vrrp' : 'any';
  const vrrp = needs.vrrp.map((from) => rule({ from, protocol, comment: `${managedPrefix} VRRP` }));
  const trusted = [...needs.pods, ...needs.services].map((from) =>
    rule({ from, comment: `${managedPrefix} ${needs.pods.includes(from) ? 'pods' : 'services'}` }),
  );
  const routed = needs.pods.flatMap((network) => [
    rule({ route: true, from: network, comment: `${managedPrefix} pods` }),
    rule({ route: true, to: network, comment: `${managedPrefix} pods` }),
  ]);
  return [...rules, ...vrrp, ...trusted, ...routed].filter((each) => ipv6 || !isOfIpv6(each));
}

function rule(parts: Partial<UfwRule> & Pick<UfwRule, 'comment'>): UfwRule {
  const whole = {
    route: false,
    action: 'allow',
    from: 'any',
    to: 'any',
    protocol: 'any',
    ports: [],
    special: false,
    ...parts,
  };
  return { ...whole, listed: [...(whole.route ? ['route'] : []), ...wordsOf(whole)].join(' ') };
}

function wordsOf(rule: Omit<UfwRule, 'listed'>): readonly string[] {
  return [
    ...['allow', 'from', rule.from, 'to', rule.to],
    ...(rule.ports.length === 0 ? [] : ['port', rule.ports.map((ports) => portText(ports, ':')).join(',')]),
    ...(rule.protocol === 'any' ? [] : ['proto', rule.protocol]),
  ];
}

function isOfIpv6(rule: UfwRule): boolean {
  return [rule.from, rule.to].some((address) => isIPv6(address.split('/')[0] ?? ''));
}

function isManaged(rule: UfwRule): boolean {
  return rule.comment === managedPrefix || rule.comment.startsWith(`${managedPrefix} `);
}

function keyOf(rule: UfwRule): string {
  const ports = rule.ports.map((each) => portText(each)).sort();
  return [rule.route, rule.action, rule.from, rule.to, rule.protocol, ...ports].join(' ');
}

/**
 * Reads a line of `ufw show added`: `allow from 10.0.0.3 to any port 2379:2380,10250 proto tcp comment 'x'`, `allow
 * 22/tcp`.
 */
export function readUfwRule(line: string): UfwRule {
  const comment = / comment '(.*)'$/.exec(line)?.[1] ?? '';
  const listed = line.replace(/ comment '.*'$/, '');
  const words = listed.split(' ');
  const route = words[0] === 'route';
  if (route) words.shift();
  const action = words.shift() ?? '';
  const read = { from: 'any', to: 'any', protocol: 'any', ports: '' };
  let special = false;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    if (word === 'in') continue;
    if (word === 'from') read.from = words.shift() ?? 'any';
    else if (word === 'to') read.to = words.shift() ?? 'any';
    else if (word === 'proto') read.protocol = words.shift() ?? 'any';
    else if (word === 'port' && read.ports === '') read.ports = words.shift() ?? '';
    else if (/^[\d:,]+(?:\/\w+)?$/.test(word)) {
      [read.ports = '', read.protocol = 'any'] = word.split('/');
    } else special = true;
  }
  const ports = read.ports.split(',').flatMap((text) => {
    const [first, last] = text.split(':').map(Number);
    return first === undefined || Number.isNaN(first) || first === 0 ? [] : [{ first, last: last ?? first }];
  });
  return {
    route,
    action,
    from: read.from === 'any' ? 'any' : (normalNetwork(read.from) ?? read.from),
    to: read.to === 'any' ? 'any' : (normalNetwork(read.to) ?? read.to),
    protocol: read.protocol,
    ports,
    comment,
    special,
    listed,
  };
}

/** The API clients in fleet's rules; `undefined` without such rules. The rule of a node has further ports. */
export function ufwClients(ufw: UfwState): readonly string[] | undefined {
  const own = ufw.added.map(readUfwRule).filter(isManaged);
  if (own.length === 0) return undefined;
  return own.filter(({ comment }) => comment === `${managedPrefix} API`).map(({ from }) => from);
}
