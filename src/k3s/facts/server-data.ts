import { Secret } from '../../core/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { configFolder, configPath } from '../rules/paths.ts';
import { kubeletListens } from './late-agent.ts';
import { searchedLines } from './log-endings.ts';

const datastores = ['none', 'sqlite', 'etcd', 'external'] as const;

/** The message in etcd's log. */
const removalMessage = '"the member has been permanently removed from the cluster"';

/** The data of a cluster on a server's disk. */
export interface ServerData {
  /**
   * `none`: it never was in a cluster, or its data was wiped; it may have CA certificates for a new cluster. `external`: it has
   * certificates and a token, but no database.
   */
  readonly datastore: (typeof datastores)[number];
  /** In full form: `K10<sha256 of the CA>::server:<password>`. */
  readonly token: Secret | undefined;
  /** The separate token for agents (`agent-token`), if the cluster has one. */
  readonly agentToken?: Secret;
  readonly running: boolean;
  /**
   * Its Node was deleted, so that etcd removed its member. Then `datastore` is `none`: k3s puts this data aside at its next start and joins
   * again.
   */
  readonly left?: true;
  /**
   * `datastore` is `etcd`, but only other files are left, such as a backup. Without `member/wal` k3s joins or creates a cluster at
   * its next start. Source: `IsInitialized` in pkg/etcd of k3s.
   */
  readonly isUninitialized?: true;
}

/** Whether k3s would start as an existing etcd member. */
export function hasMemberData(data: ServerData | undefined): boolean {
  return data?.datastore === 'etcd' && data.isUninitialized !== true;
}

/**
 * Whether etcd reported during k3s startup that this member was removed. A running k3s then writes a `tombstone` file; a starting
 * k3s usually misses the message and waits for etcd forever.
 * Source: `StartETCD` in pkg/executor/embed/etcd of k3s, `ErrMemberRemoved` in etcd.
 */
export const loggedRemoval: ShellScript = sh`if ${kubeletListens}; then false
elif [ -d /run/systemd/units ]; then
  start=$(readlink /run/systemd/units/invocation:k3s.service) &&
    journalctl "_SYSTEMD_INVOCATION_ID=$start" -o cat --no-pager 2> /dev/null | head -n ${searchedLines} | grep -q ${removalMessage}
else
  tail -n ${searchedLines} /var/log/k3s.log 2> /dev/null |
    awk ${`/ msg="Starting k3s /{heard=0} /${removalMessage}/{heard=1} END{exit !heard}`}
fi`;

/** @see https://docs.k3s.io/datastore and https://docs.k3s.io/cli/token */
export function serverData(dataFolder: string): Fact<ServerData> {
  return {
    key: `k3s:server-data:${dataFolder}`,
    sh: sh`data=${dataFolder}/server
if [ -e "$data/db/etcd/tombstone" ]; then echo left
elif [ -d "$data/db/etcd/member/wal" ]; then if ${loggedRemoval}; then echo left; else echo etcd; fi
elif [ -e "$data/db/state.db" ]; then echo sqlite
elif [ -d "$data/db/etcd/member" ]; then echo uninitialized
elif [ -e "$data/token" ] && [ -n "$(find -L "$data/db" \\( -name snapshots -o -name 'etcd-old-*' -o -name reset-flag \\) -prune -o -type f -print 2> /dev/null)" ]; then
  # The database has an unknown file name, so the settings of k3s decide its kind.
  if grep -Eqs '^(cluster-init|server):' ${configPath} ${configFolder}/config.yaml.d/*.yaml; then echo uninitialized; else echo sqlite; fi
elif [ -e "$data/tls/server-ca.crt" ] && { [ -e "$data/token" ] || [ -e "$data/node-token" ]; }; then echo external
else echo none; fi
if [ -d /run/systemd/units ] && [ ! -L /run/systemd/units/invocation:k3s.service ]; then echo stopped
elif systemctl is-active --quiet k3s 2> /dev/null || rc-service k3s status > /dev/null 2>&1; then echo running; else echo stopped; fi
{ [ -d "$data" ] && { cat "$data/token" || cat "$data/node-token"; }; } 2> /dev/null || echo
if [ -f "$data/agent-token" ] && [ ! -L "$data/agent-token" ]; then cat "$data/agent-token"; fi
true`,
    parse: ({ stdout }) => {
      const [datastore, running, token = '', agentToken = ''] = stdout.split('\n');
      const left = datastore === 'left';
      const isUninitialized = datastore === 'uninitialized';
      const kind = left ? 'none' : isUninitialized ? 'etcd' : datastores.find((one) => one === datastore);
      if (kind === undefined) throw new Error(`unknown datastore ${JSON.stringify(datastore)}`);
      const secretOf = (text: string) => (text.trim() === '' ? undefined : new Secret(text.trim()));
      return {
        datastore: kind,
        token: secretOf(token),
        agentToken: agentToken.trim() === token.trim() ? undefined : secretOf(agentToken),
        running: running === 'running',
        ...(left ? { left } : {}),
        ...(isUninitialized ? { isUninitialized } : {}),
      };
    },
  };
}
