import { isIP } from 'node:net';
import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { databaseText } from './etcd-history.ts';
import { etcdFunctions } from './etcd-requests.ts';
import { kubeletListens } from './late-agent.ts';

export interface EtcdMember {
  readonly id: string;
  /** k3s adds eight digits to the name of the Node. Both are empty until a new member has started. */
  readonly name: string;
  readonly node: string;
  /** Of its peer URL. */
  readonly address: string;
  readonly isLearner: boolean;
}

/** The members of etcd, as one server knows them. */
export interface EtcdMembers {
  /** The database may also have earlier records of a member, because etcd overwrites free pages late. */
  readonly members: readonly EtcdMember[];
  /** The running member has listed them. */
  readonly isLive: boolean;
  /** The addresses of the host. */
  readonly addresses: readonly string[];
  /** The address of its own member, if the host no longer has it. k3s then never finishes starting (`Test` in pkg/etcd). */
  readonly movedFrom: string | undefined;
}

/** Source: `Member` in server/etcdserver/api/membership of etcd, and its bucket `members_removed`. */
const storedMembers = sh`${databaseText} | grep -Eo '[{]"id":[^{}]*"peerURLs":[^{}]*[}]|[0-9a-f]{8,16}removed' | sort -u | sed 's/^/member /'`;

function membersScript(dataFolder: string): ShellScript {
  return sh`ip -o addr show 2> /dev/null | awk '{ sub("/.*", "", $4); print "own " $4 }'
${etcdFunctions(dataFolder)}
cd "$etcd/member" 2> /dev/null && [ -s ../name ] && [ ! -e ../tombstone ] || exit 0
echo "name $(cat ../name)"
if list=$(etcd_post /v3/cluster/member/list '{}'); then
  echo 'live yes'; printf %s "$list" | tr -d ' \\n' | grep -o '{[^{}]*"peerURLs":[^{}]*}' | sed 's/^/member /'
else ${storedMembers}; fi`;
}

export function etcdMembers(dataFolder: string): Fact<EtcdMembers> {
  return {
    key: `k3s:etcd-members:${dataFolder}`,
    volatile: true,
    sh: membersScript(dataFolder),
    parse: ({ stdout }) => etcdMembersIn(stdout),
  };
}

/** Only `movedFrom`. It costs nothing while k3s works at an address that the host still has. */
export function movedMember(dataFolder: string): Fact<{ readonly from: string } | undefined> {
  return {
    key: `k3s:moved-member:${dataFolder}`,
    volatile: true,
    sh: sh`[ -d ${dataFolder}/server/db/etcd/member ] || exit 0
used=$(sed -n 's|^advertise-client-urls: https://\\[*\\([^]]*\\)]*:[0-9]*$|\\1|p' ${dataFolder}/server/db/etcd/config 2> /dev/null)
if ${kubeletListens} && ip -o addr show 2> /dev/null | grep -qF "\${used:+ $used/}"; then exit 0; fi
${membersScript(dataFolder)}`,
    parse: ({ stdout }) => {
      const from = etcdMembersIn(stdout).movedFrom;
      return from === undefined ? undefined : { from };
    },
  };
}

/** The nodes whose members have ever voted, as far as the database of one member still shows them. */
export function etcdVoters(dataFolder: string): Fact<readonly string[]> {
  return {
    key: `k3s:etcd-voters:${dataFolder}`,
    sh: sh`cd ${dataFolder}/server/db/etcd/member 2> /dev/null || exit 0
${storedMembers}`,
    parse: ({ stdout }) => [...votingNodes(linesOf(stdout, 'member').flatMap(memberIn))].sort(),
  };
}

export function votingNodes(members: readonly EtcdMember[]): readonly string[] {
  return [...new Set(members.flatMap(({ node, isLearner }) => (isLearner || node === '' ? [] : node)))];
}

function etcdMembersIn(stdout: string): EtcdMembers {
  const lines = linesOf(stdout, 'member');
  const isRemoved = ({ id }: EtcdMember): boolean =>
    /^\d+$/.test(id) && lines.some((line) => line.endsWith(`${BigInt(id).toString(16)}removed`));
  const members = lines.flatMap(memberIn).filter((member) => !isRemoved(member));
  const addresses = linesOf(stdout, 'own');
  const own = members.filter(({ name }) => name === linesOf(stdout, 'name')[0]).map(({ address }) => address);
  const isInPlace = addresses.length === 0 || own.some((one) => isIP(one) === 0 || addresses.includes(one));
  return {
    members,
    isLive: linesOf(stdout, 'live').length > 0,
    addresses,
    movedFrom: isInPlace ? undefined : own.at(-1),
  };
}

/** `{"id":75…,"peerURLs":["https://10.0.0.1:2380"],"name":"server-1-b2eb37ab"}`. The ID is too long for JSON.parse. */
function memberIn(text: string): readonly EtcdMember[] {
  const id = /"id":"?(\w+)/i.exec(text)?.[1];
  const address = /"peerURLs":\["https:\/\/\[?([\w.:-]+?)\]?:\d+"/.exec(text)?.[1];
  const [, name = '', node = ''] = /"name":"(([\w.-]+)-[0-9a-f]{8})"/.exec(text) ?? [];
  if (id === undefined || address === undefined) return [];
  return [{ id, name, node, address, isLearner: text.includes('"isLearner":true') }];
}
