import { connectControls } from './controls.ts';
import type { PageWindow } from './dom.ts';

declare const window: PageWindow;

connectControls(window);
