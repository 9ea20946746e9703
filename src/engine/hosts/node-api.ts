import { kept } from '../../core/once-per.ts';
import type { ShellScript } from '../../core/shell.ts';
import { ApiConnection } from '../../kubernetes/api-connection.ts';
import { type Api, ApiReader, type Watcher } from '../../kubernetes/api-reader.ts';
import type { RunOnNode } from '../../kubernetes/relay.ts';
import { adminKubeconfig } from '../../kubernetes/relay-script.ts';

/** The part of a fence that a relay needs. */
interface RelayFence {
  during(script: ShellScript, name: string): ShellScript;
}

/** Kubernetes' API as one host reaches it: one channel for reads, and one behind the fence for writes. Each opens at its first use. */
export class NodeApi {
  readonly #readers = new Map<string, ApiReader>();
  readonly #writers = new Map<string, { readonly fence: RelayFence; readonly connection: ApiConnection }>();

  constructor(private readonly run: RunOnNode) {}

  forReads(kubeconfig = adminKubeconfig, watcher?: Watcher): Api {
    const open = (): ApiReader => new ApiReader(new ApiConnection(this.run, kubeconfig));
    return kept(this.#readers, kubeconfig, open).for(watcher);
  }

  forWrites(fence: RelayFence, kubeconfig = adminKubeconfig): ApiConnection {
    const known = this.#writers.get(kubeconfig);
    if (known?.fence === fence) return known.connection;
    void known?.connection.close();
    const fenced: RunOnNode = (script, options) => this.run(fence.during(script, kubeconfig), options);
    const connection = new ApiConnection(fenced, kubeconfig);
    this.#writers.set(kubeconfig, { fence, connection });
    return connection;
  }

  async closeWrites(): Promise<void> {
    await Promise.all([...this.#writers.values()].map(({ connection }) => connection.close()));
  }

  /** Does not wait: the relays end with their input. */
  close(): void {
    void this.closeWrites();
    for (const reader of this.#readers.values()) void reader.close();
  }
}
