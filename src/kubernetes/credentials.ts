import { parse } from 'yaml';
import { ApiFailure } from './api-failure.ts';

/** How a node logs in to its API. The certificates and the key are PEM, and are never written anywhere. */
export interface Credentials {
  readonly host: string;
  readonly port: number;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

type Fields = Readonly<Record<string, string | undefined>>;
type Named<Part extends string> = readonly ({ readonly name: string } & Record<Part, Fields>)[];

interface Kubeconfig {
  readonly 'current-context': string;
  readonly contexts: Named<'context'>;
  readonly clusters: Named<'cluster'>;
  readonly users: Named<'user'>;
}

/** @param files the kubeconfig, and the files that it names @throws ApiFailure that quotes nothing of them */
export function credentialsIn(files: ReadonlyMap<string, string>, path: string): Credentials {
  const pem = (fields: Fields | undefined, name: string): string => {
    const data = fields?.[`${name}-data`];
    const text = data === undefined ? files.get(fields?.[name] ?? '') : atob(data);
    if (!text) throw new RangeError(name);
    return text;
  };
  try {
    const config = parse(files.get(path) ?? '', { logLevel: 'error' }) as Kubeconfig;
    const context = config.contexts.find(({ name }) => name === config['current-context'])?.context;
    const cluster = config.clusters.find(({ name }) => name === context?.cluster)?.cluster;
    const user = config.users.find(({ name }) => name === context?.user)?.user;
    const { hostname, port } = new URL(cluster?.server ?? '');
    return {
      host: hostname.replace(/^\[|\]$/g, ''),
      port: Number(port || 443),
      ca: pem(cluster, 'certificate-authority'),
      cert: pem(user, 'client-certificate'),
      key: pem(user, 'client-key'),
    };
  } catch {
    throw new ApiFailure(`${path} is no kubeconfig with a server and a client certificate`);
  }
}
