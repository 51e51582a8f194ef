// Places the servers on a ring between two rows of cards. The first half of the servers face the
// first row, which is on the left in a wide picture and at the top in a narrow one.
import {distance, type Point} from './geometry';

/** The distance of an isolated server from the ring. */
const OUT = 22;

export class Ring {
  readonly centre: Point;
  readonly radius: number;
  /** The radius of a server. */
  readonly disc: number;

  constructor(width: number, height: number, private count: number, private wide: boolean) {
    const size = Math.min(width, height);
    this.disc = Math.min(count > 6 ? 22 : size < 340 ? 26 : 32, 0.9 * size / count);
    this.radius = size / 2 - this.disc - OUT - (count === 3 ? -14 : 4);
    const shift = count === 3 ? this.radius / 3.5 : 0; // a triangle reaches further to one side
    this.centre = {x: width / 2 + (wide ? shift : 0), y: height / 2 + (wide ? 0 : shift)};
  }

  place(index: number, isolated: boolean): Point {
    const angle = (index - (Math.floor(this.count / 2) - 1) / 2) * 2 * Math.PI / this.count;
    const radius = this.count === 1 ? 0 : this.radius + (isolated ? OUT : 0);
    const [across, down] = [Math.sin(angle) * radius, -Math.cos(angle) * radius];
    return this.wide ? {x: this.centre.x + down, y: this.centre.y + across}
      : {x: this.centre.x + across, y: this.centre.y + down};
  }

  /** The circle that a dragged server has to cross, to leave or to come back. */
  border(isolated: boolean): number {
    return this.radius + (isolated ? OUT / 3 : OUT * 1.5);
  }

  isOutside(point: Point, isolated: boolean): boolean {
    return distance(point, this.centre) > this.border(isolated);
  }
}
