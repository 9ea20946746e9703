import { ansibleFactsOf } from '../../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import { type Identity, identity } from '../../ansible/facts/identity.ts';
import type { FleetError } from '../../core/errors.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { queryHosts, withHostQueries } from '../operation/query-hosts.ts';

/** Logs in on the hosts of a pattern and becomes root there. */
export async function pingHosts(
  loaded: LoadedCluster,
  { pattern }: { readonly pattern?: string },
  context: OperationContext,
): Promise<readonly PingResult[]> {
  return withHostQueries(loaded, context, { asRoot: true }, (queries) =>
    Promise.all(
      loaded.hostsOf(pattern).map(async ({ name }) => {
        const result = await queries.host(name, [identity]);
        const isReachable = result.failed === undefined;
        return {
          host: name,
          isReachable,
          durationMs: result.durationMs,
          loginUser: isReachable ? (await queries.session(name).connect()).loginUser : undefined,
          identity: result.of(identity),
          error: result.errorOf(identity),
        };
      }),
    ),
  );
}

interface PingResult {
  readonly host: string;
  readonly isReachable: boolean;
  readonly durationMs: number;
  readonly loginUser: string | undefined;
  /** After `become`. */
  readonly identity: Identity | undefined;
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
