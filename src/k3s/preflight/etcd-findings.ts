import { etcdHealth } from '../facts/etcd-health.ts';
import { movedMember } from '../facts/etcd-members.ts';
import { oldTokens } from '../facts/old-tokens.ts';
import { hasMemberData, serverData } from '../facts/server-data.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { advisedNode } from '../node/advised-node.ts';
import { etcdFull } from '../planner/error-codes.ts';
import { hasOutdatedToken, type ServerTokens } from '../planner/outdated-token.ts';
import { exhaustedBytes, quotaOf } from '../rules/etcd-quota.ts';
import { damagedEtcdAdvice, memberFaults } from '../rules/recovery-advice.ts';
import { perServer } from './check-query.ts';
import { runs } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error } from './finding.ts';

const etcd = perServer(({ k3sServerLocation }) => etcdHealth(k3sServerLocation));

export const movedServerCheck = defineCheck({
  name: 'moved-server',
  seen: 'A server with embedded etcd no longer has the address of its etcd member, for example a new one from DHCP after a reboot.',
  why: 'k3s compares the two on startup and hangs if they differ. Agents, and servers without etcd, take a new address by themselves.',
  fix: 'Put the new addresses into the inventory, and run `fleet recover`. Reserve the addresses of servers in DHCP.',
  onRunningNode: 'error',
  queries: { moved: perServer(({ k3sServerLocation }) => movedMember(k3sServerLocation)) },
  judge: ({ host, moved }) =>
    moved === undefined
      ? []
      : [
          error(
            host,
            movedEvidence(moved.from),
            `Run \`fleet recover\`, which keeps the data and the volumes. Or give it ${moved.from} again (a reservation in DHCP) and restart k3s.`,
          ),
        ],
});

export function movedEvidence(from: string): string {
  return `${memberFaults.moved}: etcd knows it at ${from}, which the host no longer has, so k3s cannot start`;
}

export const memberData = perServer(serverData);

export const etcdDataCheck = defineCheck({
  name: 'etcd-data',
  seen: 'The etcd data of a server is damaged, or its disk was put back to an earlier state, for example by a hypervisor.',
  why: 'etcd refuses a member that has forgotten writes, and k3s refuses a token from before a rotation.',
  fix: 'Run `fleet recover`, which gives the server the data and the token of the others. A single server needs `fleet snapshot restore`.',
  onRunningNode: 'error',
  queries: {
    etcd,
    memberData,
    oldTokens: perServer(({ k3sServerLocation }) => oldTokens(k3sServerLocation)),
    serverIdentity: perServer(serverIdentity),
  },
  judgeAll(hosts) {
    const members = hosts.filter(({ memberData }) => hasMemberData(memberData));
    const tokensOf = (member: (typeof members)[number]): ServerTokens => ({
      isReady: runs(member) && member.etcd?.hasLeader === true,
      token: member.memberData?.token,
      oldTokens: member.oldTokens ?? [],
    });
    const isRotating = members.some(({ serverIdentity }) => serverIdentity?.record?.operation.rotation);
    return members.flatMap((member) => {
      const isOutdated = !isRotating && hasOutdatedToken(tokensOf(member), members.map(tokensOf));
      const fault = isOutdated ? 'behind' : member.etcd?.fault;
      if (fault === undefined || fault === 'full') return [];
      const advice = damagedEtcdAdvice(advisedNode(member.node));
      return error(member.host, memberFaults[fault], `k3s cannot start with it: ${advice}.`);
    });
  },
});

export const etcdSpaceCheck = defineCheck({
  name: 'etcd-space',
  seen: 'etcd has exceeded its quota, and has raised the alarm NOSPACE.',
  why: 'The cluster accepts no writes, and a server that restarts does not come back.',
  fix: 'Raise `quota-backend-bytes` in `etcd-arg`, and run `fleet up`. Then delete the objects that have filled etcd.',
  onRunningNode: 'error',
  queries: { etcd },
  judgeAll(hosts) {
    const members = hosts.flatMap(({ host, etcd, setup }) =>
      etcd === undefined ? [] : { ...etcd, host, desiredBytes: quotaOf(setup.desired) },
    );
    const full = members.find(({ fault }) => fault === 'full');
    if (full === undefined) return [];
    const { message, fix = '' } = etcdFull(full);
    // After an interrupted run, some members have the new quota already.
    return members.some((member) => member.desiredBytes > exhaustedBytes(member))
      ? [autoFixed(full.host, message, 'it restarts the servers with the higher quota')]
      : [error(full.host, message, fix)];
  },
});
