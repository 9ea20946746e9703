import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { databaseText } from '../../facts/etcd-history.ts';
import { kubeletListens } from '../../facts/late-agent.ts';

/** A server whose address differs from the peer address of its etcd member. */
export interface MovedMember {
  /** The previous address. */
  readonly from: string;
}

/**
 * Whether a server with embedded etcd has changed its address since it joined. k3s then never finishes starting, and etcd reports only
 * that it has no leader. Skipped while the kubelet listens, which shows that the API works.
 * Source: the members in etcd's database, `Test` in pkg/etcd of k3s.
 */
export function movedMember(dataFolder: string): Fact<MovedMember | undefined> {
  return {
    key: `k3s:moved-member:${dataFolder}`,
    volatile: true,
    sh: sh`cd ${dataFolder}/server/db/etcd 2> /dev/null && [ -s name ] && [ ! -e tombstone ] || exit 0
if ${kubeletListens}; then exit 0; fi
name=$(cat name); cd member 2> /dev/null || exit 0
${databaseText} | grep -F "\\"name\\":\\"$name\\"" | grep -o 'https://[^"]*:2380' | sort -u | sed 's/^/known /'
ip -o addr show 2> /dev/null | awk '{ sub("/.*", "", $4); print "own " $4 }'`,
    parse: ({ stdout }) => {
      const known = linesOf(stdout, 'known').map((url) => url.replace(/^https:\/\/\[?|\]?:2380$/g, ''));
      const current = new Set(linesOf(stdout, 'own'));
      const from = known.at(-1);
      return from === undefined || current.size === 0 || known.some((address) => current.has(address))
        ? undefined
        : { from };
    },
  };
}
