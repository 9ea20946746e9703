import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { markedText } from './answer-lines.ts';
import { inEnglish } from './english.ts';

export type UfwState = ReturnType<typeof parseUfw>;

/** Source: `ufw status verbose`, `ufw show added`, /etc/default/ufw. */
export const ufwState: Fact<UfwState> = {
  key: 'firewall:ufw',
  sh: sh`${inEnglish}
if command -v ufw >/dev/null 2>&1; then
  echo =; ufw status verbose 2>&1; echo =; ufw show added 2>&1; echo =; cat /etc/default/ufw /etc/ufw/ufw.conf 2>/dev/null
fi`,
  parse: (answer) => parseUfw(answer.stdout),
};

export function parseUfw(stdout: string) {
  const [, status = '', added = '', defaults = ''] = stdout.split(/^=$/m);
  const policy = (chain: string) => {
    const written =
      new RegExp(`^DEFAULT_${chain}_POLICY="?(\\w+)`, 'm').exec(defaults)?.[1]?.toLowerCase() ?? '';
    return { drop: 'deny', accept: 'allow', reject: 'reject' }[written] ?? written;
  };
  return {
    installed: stdout.startsWith('='),
    active: /^Status: active/m.test(status),
    defaultIncoming: policy('INPUT'),
    defaultOutgoing: policy('OUTPUT'),
    defaultRouted: policy('FORWARD'),
    logging: /^LOGLEVEL="?(\w+)/m.exec(defaults)?.[1] ?? '',
    /** Rules as `ufw show added` prints them, without the leading `ufw`. */
    added: added
      .split('\n')
      .filter((line) => line.startsWith('ufw '))
      .map((line) => line.slice(4).trim()),
  };
}

export interface UfwRuleState {
  /** Whether ufw has the rule, in any equivalent form. */
  readonly exists: boolean;
  /** Why ufw rejects the rule. */
  readonly error: string | undefined;
}

/**
 * The comparison is left to ufw, because it normalizes rules (`10.0.0.5/24` becomes `10.0.0.0/24`, `ssh` becomes 22). With
 * --dry-run it prints the normalized rule as `### tuple ### allow tcp 22 …`. Source: `ufw --dry-run`, user.rules.
 * @param words the rule; include the comment only if it should be compared
 */
export function ufwRule(words: readonly string[]): Fact<UfwRuleState> {
  return {
    key: `firewall:ufw ${words.join(' ')}`,
    sh: sh`${inEnglish}
if command -v ufw >/dev/null 2>&1; then
  for f in /etc/ufw/user.rules /etc/ufw/user6.rules /lib/ufw/user.rules /lib/ufw/user6.rules; do
    if [ -r "$f" ]; then grep '^### tuple ###' "$f"; fi
  done
  echo =; ufw --dry-run ${words} 2>&1; echo "=$?"
fi; true`,
    parse: ({ stdout }) => parseUfwRule(stdout, words.includes('comment')),
  };
}

export function parseUfwRule(stdout: string, withComment: boolean): UfwRuleState {
  const [stored = '', desired = '', code = ''] = stdout.split(/^=/m);
  const tuples = (text: string): readonly string[] =>
    (text.match(/^### tuple ### .*$/gm) ?? []).map((line) =>
      withComment ? line : line.replace(/ comment=\w*/, ''),
    );
  const has = new Set(tuples(stored));
  const isAccepted = code.trim() === '0';
  return {
    exists: isAccepted && tuples(desired).every((tuple) => has.has(tuple)),
    error: isAccepted || code === '' ? undefined : desired.trim().replace(/^ERROR: /m, ''),
  };
}

/** A service, port or rule in a firewalld zone. */
export interface FirewalldEntry {
  readonly installed: boolean;
  readonly running: boolean;
  /** Whether the runtime configuration has the entry, or firewalld's error message. */
  readonly inUse: boolean | string;
  /** Whether the permanent configuration has the entry, or firewalld's error message. */
  readonly permanent: boolean | string;
}

/**
 * Whether a firewalld zone, or the default zone, has an entry. The comparison is left to firewalld, because it normalizes
 * entries: it quotes and reorders the parts of a rich rule. Source: `firewall-cmd --query-…`, or firewall-offline-cmd.
 * @param option as in `--query-…`: `port=80/tcp`, `rich-rule=rule …`, `masquerade`
 */
export function firewalldEntry(zone: string | undefined, option: string): Fact<FirewalldEntry> {
  const words = [...(zone === undefined ? [] : [`--zone=${zone}`]), `--query-${option}`];
  return {
    key: `firewall:firewalld ${words.join(' ')}`,
    sh: sh`${inEnglish}
if command -v firewall-cmd >/dev/null 2>&1; then
  # Exit status 0 is yes. So is 1 for no, but also for some errors. 252: firewalld does not run.
  query() { a=$("$@" ${words} 2>&1); c=$?; }
  told() { case $c,$a in 0,*) echo yes ;; *,no|*'
no') echo no ;; *) printf %s "$a" | tr '\\n' ' '; echo ;; esac; }
  query firewall-cmd
  case $c,$a in
    252,*|*DBUS_ERROR*) echo stopped; echo no; query firewall-offline-cmd; told ;;
    *) echo running; told; query firewall-cmd --permanent; told ;;
  esac
fi; true`,
    parse: ({ stdout }) => parseFirewalldEntry(stdout),
  };
}

export function parseFirewalldEntry(stdout: string): FirewalldEntry {
  const [state = '', inUse = '', permanent = ''] = stdout.split('\n');
  const read = (answer: string) => (answer === 'yes' ? true : answer === 'no' ? false : answer);
  return {
    installed: state !== '',
    running: state === 'running',
    inUse: read(inUse),
    permanent: read(permanent),
  };
}

/** The entries in the output of `--list-all` for a zone or policy: `service ssh`, `port 6443/tcp`, `rich rule …`. */
//   services: dhcpv6-client ssh
//   rich rules:
// 	rule family="ipv4" source address="10.0.0.0/8" accept
export function zoneEntries(listing: string): ReadonlySet<string> {
  const entries = new Set<string>();
  const kinds: Readonly<Record<string, string>> = {
    services: 'service',
    ports: 'port',
    sources: 'source',
    interfaces: 'interface',
    protocols: 'protocol',
    'icmp-blocks': 'icmp-block',
    'source-ports': 'source-port',
    'forward-ports': 'forward-port',
  };
  for (const line of listing.split('\n')) {
    const match = /^ {2}([\w -]+): ?(.*)$/.exec(line);
    if (match !== null) {
      const kind = kinds[match[1] ?? ''];
      if (kind !== undefined)
        for (const word of (match[2] ?? '').split(' ').filter(Boolean)) entries.add(`${kind} ${word}`);
      if (match[1] === 'masquerade' && match[2] === 'yes') entries.add('masquerade');
    } else if (/^\s+rule /.test(line)) entries.add(`rich ${line.trim()}`);
  }
  return entries;
}

/** The rules in the kernel; `undefined` if nft is not installed. Source: `nft list ruleset`. */
export const nftRules: Fact<string | undefined> = {
  key: 'firewall:nft',
  sh: sh`if command -v nft >/dev/null 2>&1; then echo =; nft -s list ruleset 2>/dev/null; fi; true`,
  parse: markedText,
};
