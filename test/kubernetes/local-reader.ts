import { ApiConnection } from '../../src/kubernetes/api-connection.ts';
import { ApiReader } from '../../src/kubernetes/api-reader.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';

/** Reads an API through a relay on this machine. The caller closes it. @param kubeconfig a path */
export function localReader(kubeconfig: string): ApiReader {
  const host = new LocalConnection('node');
  return new ApiReader(new ApiConnection((script, options) => host.run(script, options), kubeconfig));
}
