/** Requests to the API of a cluster, with what a kubeconfig says. Each start of kubectl takes 0.3 s of processor time. */
import { readFile } from 'node:fs/promises';
import { Agent, request } from 'node:https';
import { createSecureContext } from 'node:tls';
import { parse } from 'yaml';

interface Kubeconfig {
  readonly clusters: readonly { name: string; cluster: Record<string, string> }[];
  readonly contexts: readonly { name: string; context: { cluster: string; user: string } }[];
  readonly users: readonly { name: string; user: Record<string, string> }[];
}

/** The server of a context, and an agent that trusts it and shows it the user's certificate. */
export interface ApiAccess {
  readonly server: string;
  readonly agent: Agent;
}

/** Reads a kubeconfig. @param context default: its first */
export async function apiAccess(kubeconfig: string, context?: string): Promise<ApiAccess> {
  const { clusters, contexts, users } = parse(await readFile(kubeconfig, 'utf8')) as Kubeconfig;
  const found = contexts.find(({ name }) => context === undefined || name === context)?.context;
  const cluster = clusters.find(({ name }) => name === found?.cluster)?.cluster;
  const user = users.find(({ name }) => name === found?.user)?.user;
  if (cluster?.server === undefined || user === undefined)
    throw new Error(`${kubeconfig} has no whole context ${context ?? ''}`);
  const bytes = (base64 = ''): Buffer => Buffer.from(base64, 'base64');
  // Otherwise each connection parses the key and the certificates again.
  const secureContext = createSecureContext({
    ca: bytes(cluster['certificate-authority-data']),
    cert: bytes(user['client-certificate-data']),
    key: bytes(user['client-key-data']),
  });
  return { server: cluster.server, agent: new Agent({ keepAlive: false, secureContext }) };
}

/**
 * What the API says to a request.
 * @param create an object that is sent to this path
 * @throws if there is no answer in time
 */
export function askApi(
  { server, agent }: ApiAccess,
  path: string,
  { create, withinMs = 30_000 }: { readonly create?: object; readonly withinMs?: number } = {},
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const asked = request(
      new URL(path, server),
      {
        agent,
        method: create === undefined ? 'GET' : 'POST',
        headers: { 'content-type': 'application/json' },
        signal: AbortSignal.timeout(withinMs),
      },
      (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (part: string) => {
          text += part;
        });
        response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
        response.on('error', reject);
      },
    );
    asked.on('error', reject);
    asked.end(create === undefined ? undefined : JSON.stringify(create));
  });
}
