import { Terminal } from '@xterm/headless';
import { expect, vi } from 'vitest';

/** xterm.js without a window: what a user would see after the bytes that were written. */
export class EmulatedTerminal {
  /** All bytes, with their escape sequences. */
  written = '';
  readonly stream: NodeJS.WriteStream;
  readonly #terminal: Terminal;

  constructor(columns = 80, rows = 24) {
    this.#terminal = new Terminal({
      cols: columns,
      rows,
      convertEol: true,
      scrollback: 10_000,
      allowProposedApi: true,
    });
    const write = (text: string): boolean => {
      this.written += text;
      this.#terminal.write(text);
      return true;
    };
    this.stream = { columns, rows, isTTY: true, write } as NodeJS.WriteStream;
  }

  /** The scrollback and the screen, without the empty rows at the end. */
  async lines(): Promise<readonly string[]> {
    await new Promise<void>((resolve) => this.#terminal.write('', resolve));
    const { active } = this.#terminal.buffer;
    const lines = Array.from({ length: active.length }, (_, row) => active.getLine(row));
    const texts = lines.map((line) => line?.translateToString(true).trimEnd() ?? '');
    return texts.slice(0, texts.findLastIndex((text) => text !== '') + 1);
  }

  /** Like `lines`, but a line that the terminal had to break is joined again. */
  async unbrokenLines(): Promise<readonly string[]> {
    const { length } = await this.lines();
    const joined: string[] = [];
    for (let row = 0; row < length; row++) {
      const line = this.#terminal.buffer.active.getLine(row);
      joined.push((line?.isWrapped ? (joined.pop() ?? '') : '') + (line?.translateToString() ?? ''));
    }
    return joined.map((line) => line.trimEnd());
  }

  /** The lines, as soon as one of them matches. Each frame of the spinner is replaced by `*`. */
  showing(pattern: RegExp, timeout = 10_000): Promise<readonly string[]> {
    return vi.waitFor(
      async () => {
        const lines = (await this.lines()).map((line) => line.replace(/^[⠀-⣿]/, '*'));
        expect(lines.join('\n')).toMatch(pattern);
        return lines;
      },
      { timeout },
    );
  }

  /** Whether the terminal had to break a line that was too long. */
  get hasOverflowed(): boolean {
    const { active } = this.#terminal.buffer;
    return Array.from({ length: active.length }, (_, row) => active.getLine(row)?.isWrapped).includes(true);
  }
}
