import { createHash } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { posix } from 'node:path';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { managedPrefix } from '../facts/firewall.ts';
import { portText } from '../network/rules/network-needs.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { type BaseChain, fragmentPath, type K3sNftables } from './facts/nftables.ts';
import {
  type FirewallNeeds,
  type FirewallPart,
  type ResolvedOpening,
  withUnknown,
} from './firewall-needs.ts';

const include = `include "${fragmentPath}"`;
const includeBlock = `# The ports that k3s needs, by fleet.\n${include}\n`;

/** Whether the user's nftables ruleset filters incoming traffic. */
export function nftablesFilters(nftables: K3sNftables): boolean {
  return nftables.chains.some(({ hook }) => hook === 'input');
}

/**
 * Adds rules at the start of the user's chains, since these could drop a packet that another table accepts. The rules
 * are in a file that the configuration includes. They are replaced in one transaction without loading the whole
 * configuration, which would remove the rules of running pods.
 */
export function planNftables(nftables: K3sNftables, needs: FirewallNeeds): FirewallPart {
  const { config } = nftables;
  if (config === undefined) {
    return refuse(
      'nftables filters packets, but its rules are in none of the files that distributions load at boot',
      'Open the ports in your own rules (fleet check lists them).',
    );
  }
  const desired = fragmentOf(
    nftables.chains,
    withUnknown(needs, (group) => writtenSources(nftables, group)),
  );
  const isIncluded = includes(config.text);
  const isWritten = nftables.fragment === desired.text;
  if (isWritten && isIncluded && inUse(nftables, desired)) return unchanged('nftables allows what k3s needs');
  const because = [
    ...(isWritten ? [] : [`${fragmentPath} does not match what k3s needs`]),
    ...(isIncluded ? [] : [`${config.path} does not include it`]),
    ...(isWritten && !inUse(nftables, desired) ? ['nftables has not loaded the rules on disk'] : []),
  ];
  const actions: Action[] = [];
  if (!isWritten) {
    actions.push(makeFolder(posix.dirname(fragmentPath)), rootFile(fragmentPath, desired.text, '0644'));
  }
  if (!isIncluded)
    actions.push(
      configWith(
        config.path,
        sh`{ [ -z "$(tail -c 1 "$c")" ] || echo; printf %s ${includeBlock}; } >>"$c.fleet~"`,
        `include it in ${config.path}`,
      ),
    );
  actions.push({
    kind: 'run',
    what: `add ${desired.rules.length} rules to nftables`,
    danger: 'none',
    script: lines(sh`set -e`, withSbin, sh`{ ${deletions}; cat ${fragmentPath}; } | nft -f -`),
    survives: true,
  });
  const [first, ...rest] = actions;
  if (first === undefined) return unchanged('nftables allows what k3s needs');
  return change<never>(because.join('; '), [first, ...rest], {
    diff: isWritten ? [] : [{ subject: fragmentPath, before: nftables.fragment, after: desired.text }],
  });
}

/** Removes fleet's rules and file, and restores the configuration. */
export function planWithoutNftables(nftables: K3sNftables): FirewallPart {
  const { config, fragment, marks } = nftables;
  const isIncluded = config?.text.includes(include) === true;
  if (fragment === undefined && marks.length === 0 && !isIncluded)
    return unchanged('nftables has no fleet-managed rules');
  const actions: Action[] = [
    ...(isIncluded && config !== undefined
      ? [
          configWith(
            config.path,
            sh`grep -v -x -F -e ${include} -e ${includeBlock.split('\n')[0] ?? ''} "$c" >"$c.fleet~" || [ $? = 1 ]`,
            `remove it from ${config.path}`,
          ),
        ]
      : []),
    ...(marks.length > 0
      ? [
          {
            kind: 'run' as const,
            what: `remove ${marks.length} rules from nftables`,
            danger: 'none' as const,
            script: lines(sh`set -e`, withSbin, sh`${deletions} | nft -f -`),
            survives: true as const,
          },
        ]
      : []),
    { kind: 'remove', path: fragmentPath, danger: 'none' },
    run('remove its folder if it is empty', sh`rmdir ${posix.dirname(fragmentPath)} 2>/dev/null; true`),
  ];
  const [first, ...rest] = actions;
  if (first === undefined) return unchanged('nftables has no fleet-managed rules');
  return change<never>(`nftables has ${marks.length} fleet-managed rules`, [first, ...rest], {
    diff: [{ subject: fragmentPath, before: fragment, after: undefined }],
  });
}

/** The rules for ports in fleet's file. */
function writtenRules({
  fragment = '',
}: K3sNftables): readonly { sources: readonly string[]; ports: string }[] {
  return [...fragment.matchAll(/(?:saddr \{ ([^}]+) \} )?tcp dport \{ ([^}]+) \}/g)].map(
    ([, sources = 'any', ports = '']) => ({ sources: sources.split(', '), ports }),
  );
}

/** The addresses of a group in fleet's file: only nodes may reach the kubelet, and only servers etcd. */
function writtenSources(nftables: K3sNftables, group: ResolvedOpening['group']): readonly string[] {
  const marks = { nodes: /\b10250\b/, servers: /\b2379-/, clients: /^(?!10250$)\d+$/ };
  return writtenRules(nftables).flatMap(({ sources, ports }) => (marks[group].test(ports) ? sources : []));
}

/** The API clients in fleet's file; `undefined` without that file. */
export function nftablesClients(nftables: K3sNftables): readonly string[] | undefined {
  return nftables.fragment === undefined ? undefined : writtenSources(nftables, 'clients');
}

/** Prints statements that delete all rules with fleet's comment. */
const deletions: ShellScript = sh`nft -a list ruleset | awk ${`$1 == "table" { family = $2; table = $3 } $1 == "chain" { chain = $2 } index($0, "comment \\"${managedPrefix} ") { print "delete rule " family " " table " " chain " handle " $NF }`}`;

/** Edits a copy of the configuration, and replaces the original only if the copy is valid. */
function configWith(path: string, edit: ShellScript, what: string): Action {
  return {
    kind: 'run',
    what,
    script: lines(
      withSbin,
      sh`set -e; c=$(readlink -f ${path}); trap 'rm -f "$c.fleet~"' EXIT`,
      sh`cp -p "$c" "$c.fleet~"`,
      edit,
      sh`nft -c -f "$c.fleet~"`,
      sh`mv -f "$c.fleet~" "$c"`,
    ),
    survives: true,
  };
}

function includes(config: string): boolean {
  return /^\s*include\s+"\/etc\/nftables\.d\/(?:\*\.nft|\*|fleet-k3s\.nft)"/m.test(config);
}

interface Fragment {
  readonly rules: readonly string[];
  readonly mark: string;
  readonly text: string;
}

function inUse(nftables: K3sNftables, desired: Fragment): boolean {
  return (
    nftables.marks.length === desired.rules.length && nftables.marks.every((mark) => mark === desired.mark)
  );
}

function fragmentOf(chains: readonly BaseChain[], needs: FirewallNeeds): Fragment {
  const rules = chains.flatMap((chain) => {
    const matches = chain.hook === 'input' ? inputMatches(needs) : forwardMatches(needs);
    return matches
      .filter(({ family }) => family === undefined || chain.family === 'inet' || chain.family === family)
      .map(({ text }) => `insert rule ${chain.family} ${chain.table} ${chain.chain} ${text} accept`);
  });
  const mark = createHash('sha256').update(rules.join('\n')).digest('hex').slice(0, 12);
  const marked = rules.map((rule) => `${rule} comment "${managedPrefix} ${mark}"\n`);
  return { rules, mark, text: `# Written by fleet: what k3s needs of this node.\n${marked.join('')}` };
}

interface Match {
  /** The address family of the match; `undefined` if it matches no address. */
  readonly family: 'ip' | 'ip6' | undefined;
  readonly text: string;
}

function inputMatches(needs: FirewallNeeds): readonly Match[] {
  const byKey = new Map<string, { sources: readonly string[]; protocol: string; ports: string[] }>();
  for (const opening of needs.openings) {
    const key = `${opening.protocol} ${opening.sources.join(',')}`;
    const entry = byKey.get(key) ?? { sources: opening.sources, protocol: opening.protocol, ports: [] };
    entry.ports.push(portText(opening));
    byKey.set(key, entry);
  }
  const ports = [...byKey.values()].flatMap(({ sources, protocol, ports: each }): readonly Match[] => {
    const port = `${protocol} dport { ${[...new Set(each)].join(', ')} }`;
    if (sources.includes('any')) return [{ family: undefined, text: port }];
    return addressed('saddr', sources).map(({ family, text }) => ({ family, text: `${text} ${port}` }));
  });
  const vrrp = addressed('saddr', needs.vrrp).map(({ family, text }) => ({
    family,
    text: `${text} meta l4proto 112`,
  }));
  return [...ports, ...vrrp, ...addressed('saddr', [...new Set([...needs.pods, ...needs.services])])];
}

function forwardMatches(needs: FirewallNeeds): readonly Match[] {
  return [...addressed('saddr', needs.pods), ...addressed('daddr', needs.pods)];
}

function addressed(side: 'saddr' | 'daddr', networks: readonly string[]): readonly Match[] {
  return (['ip', 'ip6'] as const).flatMap((family) => {
    const own = networks.filter((network) => isIPv6(network.split('/')[0] ?? '') === (family === 'ip6'));
    return own.length === 0 ? [] : [{ family, text: `${family} ${side} { ${own.join(', ')} }` }];
  });
}
