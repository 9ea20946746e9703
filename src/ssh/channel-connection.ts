import type { ShellScript } from '../core/shell.ts';
import type { Channel, ChannelOpener } from './channel.ts';
import type { Answer, Become, Connection, RunOptions, Shell } from './connection.ts';
import { runScript } from './run-script.ts';
import { openShell } from './shell.ts';

/** Base class of all transports, which only have to open channels. Scripts and shells run on those. */
export abstract class ChannelConnection implements Connection, ChannelOpener {
  abstract readonly host: string;
  abstract readonly loginUser: string;
  abstract readonly closed: Promise<Error | undefined>;
  abstract open(command: string, options?: { readonly pty?: boolean }): Promise<Channel>;
  abstract close(): Promise<void>;

  run(script: ShellScript, options: RunOptions): Promise<Answer> {
    return runScript(this, script, options);
  }

  async openShell(become: Become | undefined): Promise<Shell> {
    return openShell(this, become);
  }
}
