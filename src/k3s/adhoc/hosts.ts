import { ansibleFactsOf } from '../../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import { identity } from '../../ansible/facts/identity.ts';
import type { FleetError } from '../../core/errors.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type QueriedHost, queryHosts } from '../operation/query-hosts.ts';

/** Logs in on the hosts of a pattern and becomes root there. */
export async function pingHosts(
  loaded: LoadedCluster,
  { pattern }: { readonly pattern?: string },
  context: OperationContext,
): Promise<readonly PingResult[]> {
  const hosts = await queryHosts(loaded, context, loaded.hostsOf(pattern), () => ({ identity }));
  return hosts.map(({ host, facts, result }) => ({
    host: host.name,
    isReachable: result.failed === undefined,
    durationMs: result.durationMs,
    identity: facts.identity,
    error: result.errorOf(identity),
  }));
}

interface PingResult {
  readonly host: string;
  readonly isReachable: boolean;
  readonly durationMs: number;
  readonly identity: QueriedHost<{ identity: typeof identity }>['facts']['identity'];
  readonly error: FleetError | undefined;
}

/** The `ansible_facts` of the hosts of a pattern, with secrets masked. */
export async function gatherFacts(
  loaded: LoadedCluster,
  { pattern }: { readonly pattern?: string },
  context: OperationContext,
): Promise<{ readonly byHost: Readonly<Record<string, unknown>>; readonly errors: readonly FleetError[] }> {
  const hosts = await queryHosts(loaded, context, loaded.hostsOf(pattern), () => ({ hostFacts }), {
    asRoot: false,
  });
  const gathered = hosts.flatMap(({ host, facts }) =>
    facts.hostFacts === undefined
      ? []
      : [[host.name, ansibleFactsOf(facts.hostFacts).ansible_facts] as const],
  );
  return {
    byHost: loaded.options.redactor.maskDeep(Object.fromEntries(gathered)),
    errors: hosts.flatMap(({ result }) => result.errorOf(hostFacts) ?? []),
  };
}
