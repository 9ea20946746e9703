import { urlHost } from '../../../core/host-address.ts';
import { listed } from '../../../core/words.ts';
import { dangerSubject, type KnownDanger } from '../../../engine/danger.ts';

type Names = readonly string[];

/** A machine that is lost for good. */
export interface GoneMachine {
  /** Its name in the inventory, or else that of its Node. */
  readonly host: string;
  readonly node: string;
  readonly addresses: string[];
}

/** What a recovery does with the data of the servers. */
export interface DataPlan {
  readonly source: string;
  /** Why it is the source. */
  readonly reason: string;
  /** etcd is reset on the source. Otherwise it has a quorum. */
  readonly resets: boolean;
  /** That of an interrupted recovery whose moved databases still count. */
  readonly stamp: string | undefined;
  /** The servers whose data is moved aside, each with the reason and the name of its present member. */
  readonly replaced: readonly { readonly host: string; readonly reason: string; readonly member: string }[];
  /** These, and the servers that an interrupted recovery has emptied. */
  readonly joining: Names;
  /** Joining servers whose other files may be as old as their data. */
  readonly outdated: Names;
  /** The servers that keep their data, and must run for the quorum. */
  readonly voters: Names;
  /** Servers with a new address. They may still vote, over the connections that they open themselves. */
  readonly moved: Names;
  /** The etcd members to remove in this order, by the name of their Node, or by address if they have never started. */
  readonly leaving: Names;
  /** The machines whose newer writes are lost. */
  readonly mayBeNewer: Names;
  readonly gone: GoneMachine[];
  readonly formerAddresses: string[];
  readonly intact: string[];
  readonly restartsAgents: boolean;
}

/** A port on which a lost machine must not answer. */
export interface SilentPort {
  readonly machine: string;
  readonly address: string;
  readonly port: number;
  /** The inventory gives the machine this address, so even a refused connection shows that it is on. */
  readonly isListed: boolean;
}

export function placeOf({ address, port }: SilentPort): string {
  return `${urlHost(address)}:${port}`;
}

/** What `fleet recover` has decided, and on what evidence. */
export interface RecoveryDecision extends DataPlan {
  readonly stamp: string;
  /** The generation, and the servers with a working API, on which the decision rests. */
  readonly generation: string;
  readonly answering: Names;
  readonly silent: readonly SilentPort[];
  /** The reachable nodes with k3s. */
  readonly nodes: Names;
  /** The nodes that get the config and the arguments of the inventory. */
  readonly reconfigured: Names;
  /** Joining servers with an older k3s than the source. */
  readonly upgraded: Names;
  /** The servers that restart with the credentials of an unfinished rotation. */
  readonly reloaded: Names;
}

export function continuedFrom({ source, reason, mayBeNewer }: RecoveryDecision): KnownDanger {
  const loss =
    mayBeNewer.length === 0 ? 'no write is lost' : `writes that only reached ${listed(mayBeNewer)} are lost`;
  return {
    kind: 'removes',
    subject: dangerSubject('recovery-source', source),
    what: `reset etcd to the data of ${source}, because ${reason}: ${loss}`,
    cluster: true,
  };
}
