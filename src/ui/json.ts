import { jsonText } from '../core/whole-number.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Renderer, Sink } from './renderer.ts';

/** One event per line, as described in schemas/events.schema.json. */
export class JsonRenderer implements Renderer {
  constructor(private readonly out: Sink) {}

  handle(event: StampedEvent): void {
    this.out.write(`${safeJson(event)}\n`);
  }

  async end(): Promise<void> {}
}

/** JSON that is safe on a terminal: also escapes C1 controls and bidirectional marks, which `JSON.stringify` leaves alone. */
export function safeJson(value: unknown, space?: number): string {
  return jsonText(value, space).replace(
    /[\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
