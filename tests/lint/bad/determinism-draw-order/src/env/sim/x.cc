auto sum = DrawDelay(a, b) + DrawRetransmissions(a, b);  // BAD
auto made = Make(env().RandomId(), env().RandomId());    // BAD
auto nested = random.Below(random.Below(4));
auto both = random.Chance(0.5) && random.Chance(0.5);
void F() {
  if (random.Chance(0.5)) DrawLoss();
}
